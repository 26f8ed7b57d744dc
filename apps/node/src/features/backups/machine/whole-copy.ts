import { mkdir } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import { copyFiles, erase, typeOf } from "../../data/index.js";
import { pack, unpack } from "../../volumes/index.js";

/** The errors of cp about a file that was deleted or replaced after cp had listed it. */
const VANISHED = /No such file or directory|replaced while being copied|Stale file handle/;

/**
 * Copies a file or a tree in one pass, while its units are paused. This is for data whose changes cannot be
 * tracked, as on tmpfs or CIFS. Files and folders that a program outside the cluster deletes or renames meanwhile
 * are left out. `onChanged` is called if that may happen.
 */
export async function copyWhole(
  source: string,
  target: string,
  signal: AbortSignal,
  onChanged: () => void,
): Promise<void> {
  try {
    await copyFiles(source, target, signal);
  } catch (error) {
    if (!VANISHED.test(messageOf(error)) || (await typeOf(source)) !== "directory") throw error;
    onChanged();

    // cp may have given up, or have had other errors too. tar makes no reflinks, but its exit status
    // distinguishes a tree that changes from one that cannot be read.
    await erase(target, signal);
    await mkdir(target);
    const isLive = true;
    await unpack(pack(source, signal, isLive), target, signal);
  }
}
