import { closeSync, fsyncSync, openSync, statSync } from "node:fs";
import { open, stat } from "node:fs/promises";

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

/** Like {@link syncPath}, for callers that cannot wait. */
export function syncPathSync(path: string): void {
  const isWindows = process.platform === "win32";
  if (isWindows && statSync(path).isDirectory()) return;
  const file = openSync(path, isWindows ? "r+" : "r");
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
