import { readdirSync, statSync } from "node:fs";
import { basename, extname, join, resolve } from "node:path";
import { QUADLET_TYPES, UNIT_TYPES } from "@flotilla/units";

const TYPES: ReadonlySet<string> = new Set([...UNIT_TYPES, ...QUADLET_TYPES]);

export function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Returns the sorted names of a directory's unit and Quadlet files. Editors leave hidden ones behind. */
export function unitFilesIn(directory: string): string[] {
  return readdirSync(directory)
    .filter((name) => !name.startsWith(".") && TYPES.has(extname(name).slice(1)))
    .filter((name) => !isDirectory(join(directory, name)))
    .sort();
}

/** Returns a directory's name in the cluster. The rules are those of a Compose project's name. */
export function folderNameOf(directory: string): string {
  const name = basename(resolve(directory)).toLowerCase();
  return name.replaceAll(/[^a-z0-9_-]/g, "").replace(/^[_-]+/, "") || "units";
}
