import { sep } from "node:path";

export const IS_WINDOWS: boolean = sep === "\\";

/** Tells whether this is Windows and the text starts with a drive or a backslash. */
export function isWindowsPath(text: string): boolean {
  return IS_WINDOWS && /^([a-z]:[\\/]|\\)/i.test(text);
}

/** Returns a local path with slashes. */
export function withSlashes(path: string): string {
  return IS_WINDOWS ? path.replaceAll("\\", "/") : path;
}
