import { constants, lstat, open, realpath } from "node:fs/promises";
import { join, posix } from "node:path";
import { NodeError } from "../../../../errors.js";
import type { Overlap } from "../../map.js";

/**
 * The suffixes of SQLite's journals, and the first bytes of one that is in effect. A finished one is deleted,
 * emptied or zeroed. See sections 3 and 4.1 of SQLite's "Database File Format".
 */
const JOURNALS = { "-wal": "377f06", "-journal": "d9d505" };
const MAGIC_BYTES = 3;

/**
 * Looks for a database among the mounts of some data whose journal is in its container's own layer.
 * Returns the error that describes it: a copy of the data lacks rows, or has half of a transaction.
 */
export async function findJournal(
  mounts: readonly Overlap[],
  layerOf: (unit: string) => string,
): Promise<NodeError | undefined> {
  for (const { unit, destination, writable, relation } of mounts) {
    if (!writable || relation === "around") continue;
    for (const [suffix, magic] of Object.entries(JOURNALS)) {
      const journal = `${posix.resolve("/", destination)}${suffix}`;
      if ((await magicOf(layerOf(unit), journal)) !== magic) continue;
      const message = `the latest changes to ${destination} are in ${journal}, which only the container of ${unit} has`;
      return new NodeError("failed", message, {
        hint: "have the application close the database, and then mount its directory instead of the file",
      });
    }
  }
  return undefined;
}

/** Returns the first bytes of a regular file in a layer. It follows no link, because a container has made them. */
async function magicOf(layer: string, name: string): Promise<string | undefined> {
  try {
    const path = join(await realpath(layer), name);
    if ((await realpath(path)) !== path || !(await lstat(path)).isFile()) return undefined;

    await using file = await open(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const { buffer } = await file.read(Buffer.alloc(MAGIC_BYTES), 0, MAGIC_BYTES, 0);
    return buffer.toString("hex");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR" || code === "ELOOP") return undefined;
    throw error;
  }
}
