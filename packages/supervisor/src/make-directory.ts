import { closeSync, fchmodSync, fstatSync, mkdirSync, openSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { FOLDER_ITSELF, openFolder } from "./service/folders.js";

/**
 * Creates a directory and its parents with `mode`, regardless of the umask. Avoids Node's
 * `recursive`, which retries forever where the kernel refuses directories, as under /proc.
 */
export async function makeDirectory(path: string, mode: number): Promise<void> {
  for (const part of downTo(path)) {
    const isNew = await mkdir(part, { mode }).then(() => true, ignoreExisting);
    const folder = isNew ? await openFolder(part) : undefined;
    try {
      // Restore the bits that the umask cleared, and keep an inherited setgid bit.
      await folder?.chmod((await folder.stat()).mode | mode);
    } finally {
      await folder?.close();
    }
  }
}

/** Synchronous version of `makeDirectory`. */
export function makeDirectorySync(path: string, mode: number): void {
  for (const part of downTo(path)) {
    try {
      mkdirSync(part, { mode });
    } catch (error) {
      ignoreExisting(error as NodeJS.ErrnoException);
      continue;
    }
    const folder = openSync(part, FOLDER_ITSELF);
    try {
      fchmodSync(folder, fstatSync(folder).mode | mode);
    } finally {
      closeSync(folder);
    }
  }
}

/** Returns a path's ancestors and the path itself, outermost first. */
function downTo(path: string): readonly string[] {
  const parts = path.split("/").filter(Boolean);
  return parts.map((_, index) => `/${parts.slice(0, index + 1).join("/")}`);
}

/** Returns false for EEXIST, and rethrows any other error. */
function ignoreExisting(error: NodeJS.ErrnoException): false {
  if (error.code !== "EEXIST") throw error;
  return false;
}
