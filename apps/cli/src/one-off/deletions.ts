import type { Stats } from "node:fs";
import { lstat, rmdir, unlink } from "node:fs/promises";
import { isOneOf } from "@flotilla/internal";

/** The local paths of a copy as they were when it was sent. Each comes after its directory. */
export type SentPaths = ReadonlyMap<string, Stats>;

/**
 * Deletes the local paths that a container has deleted from its copy. It keeps a file that has changed on this
 * computer meanwhile, and a directory that still has content.
 */
export async function applyDeletions(
  sent: SentPaths,
  returned: ReadonlySet<string>,
): Promise<void> {
  const deleted = [...sent].filter(([path, stats]) => !returned.has(path) && isCopied(stats));
  if (deleted.length === 0) return;

  // On a file system that ignores case, the old name of a renamed file leads to the new one.
  const added = [...returned].filter((path) => !sent.has(path));
  const byFoldedName = new Map(added.map((path) => [fold(path), path]));

  for (const [path, before] of deleted.reverse()) {
    const now = await statIfExists(path);
    if (now === undefined || !isUnchanged(before, now)) continue;
    const renamed = byFoldedName.get(fold(path));
    if (renamed !== undefined && (await statIfExists(renamed))?.ino === now.ino) continue;

    if (now.isDirectory()) await rmdir(path).catch(ignore("ENOTEMPTY", "EEXIST"));
    else await unlink(path);
  }
}

/** Sockets, pipes and devices are never sent. */
function isCopied(stats: Stats): boolean {
  return stats.isFile() || stats.isDirectory() || stats.isSymbolicLink();
}

/** It ignores the time of the inode, which the deletion of another hard link changes. */
function isUnchanged(before: Stats, now: Stats): boolean {
  if (before.ino !== now.ino || before.isDirectory() !== now.isDirectory()) return false;
  return now.isDirectory() || (before.size === now.size && before.mtimeMs === now.mtimeMs);
}

function fold(path: string): string {
  return path.normalize().toLowerCase();
}

function statIfExists(path: string): Promise<Stats | undefined> {
  return lstat(path).catch(ignore("ENOENT", "ENOTDIR"));
}

function ignore(...codes: string[]): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (!isOneOf(error.code, codes)) throw error;
    return undefined;
  };
}
