import { mkdirSync } from "node:fs";
import { mkdir } from "node:fs/promises";

/** Creates a directory and its missing parents. Returns the first one that it has created, if any. */
export async function makeDirectories(path: string, mode = 0o777): Promise<string | undefined> {
  const options = { recursive: true, mode } as const;
  try {
    return await mkdir(path, options);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    // Node's asynchronous function reports a full disk as ENOENT. The synchronous one gives the cause.
    return mkdirSync(path, options);
  }
}
