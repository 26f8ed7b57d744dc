/** The client side of a build. This entry point loads no library. */

export type { LocalContextOptions } from "./context.js";
export { contextImages, packContext } from "./pack.js";
