import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { basename, extname, join, resolve } from "node:path";
import { UNIT_TYPES } from "@flotilla/units";
import { QUADLET_TYPES } from "@flotilla/units/internal";
import { readUnmarkedText } from "../../unit-files/unit-file-limit.js";

const TYPES: ReadonlySet<string> = new Set([...UNIT_TYPES, ...QUADLET_TYPES]);

export function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

export function canList(directory: string): boolean {
  try {
    accessSync(directory, constants.R_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns the sorted names in a directory. One that is missing or private has none. */
export function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}

/** Reads a file with LF and without a byte order mark. Another editor must not make a new version of a unit. */
export function readPlainText(path: string): string {
  return readUnmarkedText(path).replaceAll(/\r\n?/g, "\n");
}

/** As {@link readPlainText}, for a file that may have nothing to do with the folder. It never throws. */
export function textOf(path: string): string | undefined {
  try {
    // A pipe would block, and a link to /dev/null masks a file.
    return statSync(path).isFile() ? readPlainText(path) : "";
  } catch {
    return undefined;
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
