import { chmod, chown, lstat, opendir, readdir, rename, rm, rmdir, stat } from "node:fs/promises";
import { join } from "node:path";

/** Holds the copy until it is complete. */
const COPYING = ".flotilla-copying";
/** Holds the complete copy until all of it has been moved up. */
const COPIED = ".flotilla-copied";

/** Volumes that are being populated. Containers that share one take turns. */
const inProgress = new Map<string, Promise<void>>();

/**
 * Copies a directory of the image into a volume that is empty, with its owner and mode. A copy
 * that a crash interrupted is repeated or completed at the next start.
 */
export async function populateVolume(
  content: string,
  volume: string,
  copy: (from: string, to: string) => Promise<void>,
): Promise<void> {
  const previous = inProgress.get(volume)?.catch(() => {}) ?? Promise.resolve();
  const turn = previous.then(() => populate(content, volume, copy));
  inProgress.set(volume, turn);
  try {
    await turn;
  } finally {
    if (inProgress.get(volume) === turn) inProgress.delete(volume);
  }
}

async function populate(
  content: string,
  volume: string,
  copy: (from: string, to: string) => Promise<void>,
): Promise<void> {
  const copied = join(volume, COPIED);
  if (!(await lstat(copied).catch(() => undefined))?.isDirectory()) {
    if (await hasData(volume)) return;
    const copying = join(volume, COPYING);
    await rm(copying, { recursive: true, force: true });
    await copy(content, copying);
    await rename(copying, copied);
  }
  for (const name of await readdir(copied, { encoding: "buffer" })) {
    const within = (directory: string): Buffer =>
      Buffer.concat([Buffer.from(`${directory}/`), name]);
    await rename(within(copied), within(volume));
  }
  const { uid, gid, mode } = await stat(content);
  await chown(volume, uid, gid);
  await chmod(volume, mode & 0o7777);
  await rmdir(copied);
}

/** Whether a directory holds more than an unfinished copy. */
export async function hasData(volume: string): Promise<boolean> {
  for await (const { name } of await opendir(volume)) {
    if (name !== COPYING && name !== "lost+found") return true;
  }
  return false;
}
