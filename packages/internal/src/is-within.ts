/**
 * Tells whether `path` is `outer` or lies below it. The arguments are in the order of that sentence.
 *
 * It compares text, so both paths must be normalized and have forward slashes. `outer` may end with
 * one. An empty `outer` is the root of relative paths.
 */
export function isWithin(path: string, outer: string): boolean {
  if (outer === "") return !path.startsWith("/");
  if (outer === "/") return path.startsWith("/");

  const directory = outer.endsWith("/") ? outer.slice(0, -1) : outer;
  if (!path.startsWith(directory)) return false;
  return path.length === directory.length || path[directory.length] === "/";
}
