// Nothing that unpacks layers runs on Windows.
import { sep } from "node:path";

export const IS_WINDOWS: boolean = sep === "\\";

/** Returns a local path with slashes. */
export function withSlashes(path: string): string {
  return IS_WINDOWS ? path.replaceAll("\\", "/") : path;
}

/** Windows has no execute permission, so every file gets it there, as with Docker's client. */
export function permissionsOf(mode: number): number {
  return IS_WINDOWS ? (mode & 0o755) | 0o111 : mode & 0o7777;
}
