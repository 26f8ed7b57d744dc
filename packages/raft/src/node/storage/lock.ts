import { RaftError } from "../../index.js";
import { type Disk, errorCode } from "../disk/disk.js";

/**
 * Locks a member's directory and returns the unlock function. Without the lock, two processes would
 * each "repair" the other's writes in progress.
 * @throws RaftError `storage-failed` if another process holds the lock
 */
export async function lockFolder(disk: Disk, directory: string): Promise<() => Promise<void>> {
  const unlock = await tryLockFolder(disk, directory);
  if (unlock) return unlock;
  throw new RaftError("storage-failed", `${directory}: locked by another process`);
}

/** Like {@link lockFolder}, but returns null if another process holds the lock. */
export async function tryLockFolder(
  disk: Disk,
  directory: string,
): Promise<(() => Promise<void>) | null> {
  if (!disk.lock) return async () => {};
  try {
    return await disk.lock(directory);
  } catch (cause) {
    if (errorCode(cause) === "EADDRINUSE") return null;
    throw new RaftError("storage-failed", `${directory}: ${String(cause)}`, { cause });
  }
}
