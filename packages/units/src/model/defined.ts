/** Returns `{ [key]: value }`, or `{}` if the value is undefined, for spreading. */
export function defined<K extends string, T>(key: K, value: T | undefined): { [P in K]?: T } {
  return (value === undefined ? {} : { [key]: value }) as { [P in K]?: T };
}
