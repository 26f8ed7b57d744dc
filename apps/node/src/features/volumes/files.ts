import { readdir } from "node:fs/promises";

/** Returns an error handler that gives `value` for a path that does not exist. */
export function ifMissing<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return value;
    throw error;
  };
}

/** Lists a directory, which may be missing. */
export function entriesOf(directory: string): Promise<string[]> {
  return readdir(directory).catch(ifMissing([]));
}
