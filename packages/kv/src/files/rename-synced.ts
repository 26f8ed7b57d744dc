import { open, rename } from "node:fs/promises";
import { dirname } from "node:path";

/** Renames a file and syncs its directory, so that the new name survives a power failure. */
export async function renameSynced(from: string, to: string): Promise<void> {
  await rename(from, to);
  const directory = await open(dirname(to), "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
