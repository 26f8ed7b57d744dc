import { open, stat } from "node:fs/promises";

export { chunksOf, freeChunk, freeingChunks, writeChunk } from "./chunks.js";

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
