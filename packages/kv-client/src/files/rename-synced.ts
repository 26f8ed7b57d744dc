import { rename } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@flotilla/internal/node";

/** Renames a file and syncs its directory, so that the new name survives a power failure. */
export async function renameSynced(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}
