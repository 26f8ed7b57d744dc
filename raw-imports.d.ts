/** The text of a program in another language. The build inlines it: see `TEXT_LOADERS` in tsup.base.ts. */
declare module "*?raw" {
  const text: string;
  export default text;
}
