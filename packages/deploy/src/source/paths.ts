// The paths of a source. They have slashes, whichever system has deployed the project.
import { posix, sep } from "node:path";

/** Returns a local path as a source has it: with slashes, and its drive letter in upper case. */
export function portablePath(local: string): string {
  if (sep === "/") return local;
  return local.replaceAll("\\", "/").replace(/^[a-z]:/, (drive) => drive.toUpperCase());
}

/** Returns a path of a source relative to the project directory, or undefined if it is not in there. */
export function pathInProject(directory: string, path: string): string | undefined {
  const relative = posix.relative(`/${directory}`, `/${path}`);
  return relative === "" || relative.split("/")[0] === ".." ? undefined : relative;
}
