import { unlinkSync } from "node:fs";
import { open, stat } from "node:fs/promises";

export { anonymousName } from "./anonymous-name.js";
export { chunksOf, freeChunk, freeingChunks, writeChunk } from "./chunks.js";
export { makeDirectories } from "./make-directories.js";
export { type MountTable, readMountTable } from "./mount-table.js";

/** Flushes a file's content or a directory's entries to disk. */
export async function syncPath(path: string): Promise<void> {
  const isWindows = process.platform === "win32";
  // Windows flushes only files, and only those that are open for writing.
  if (isWindows && (await stat(path)).isDirectory()) return;
  const file = await open(path, isWindows ? "r+" : "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Deletes a file or a link, if it exists. Before Node 24.13.1, `rmSync` may leave a dangling link. */
export function unlinkIfPresent(path: string | Buffer): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

export { archivePartLabel, isUploadOf, labelIn, labelOf, uploadedFileLabel } from "./label.js";
