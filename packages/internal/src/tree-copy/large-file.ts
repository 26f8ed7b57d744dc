import { constants, copyFile, type FileHandle, open, rename } from "node:fs/promises";
import { DESCRIPTORS, hasMoved } from "./open-directories.js";
import { inodeOf } from "./scan.js";

const BLOCK_BYTES = 1 << 20;

/**
 * Gives `target` the content of a large file. Without reflinks it writes only the blocks that differ,
 * because a database changes few of them, and comparing is several times faster than writing.
 * Returns false, and does nothing, if the file has holes or is no longer that inode.
 */
export async function updateLargeFile(
  source: Buffer,
  inode: string,
  target: string,
): Promise<boolean> {
  const { O_NOFOLLOW, O_NONBLOCK, O_CREAT, O_RDWR } = constants;
  await using from = await open(source, O_NOFOLLOW | O_NONBLOCK).catch((error: unknown) => {
    if (!hasMoved(error)) throw error;
    return undefined;
  });
  if (from === undefined) return false;
  const stats = await from.stat({ bigint: true });
  const isSame = stats.isFile() && inodeOf(stats) === inode;
  if (!isSame || stats.blocks * 512n < stats.size) return false;
  if (await reflink(from, target)) return true;
  await using to = await open(target, O_CREAT | O_RDWR, 0o600);
  await writeDifferences(from, to, Number(stats.size));
  return true;
}

async function reflink(from: FileHandle, target: string): Promise<boolean> {
  // A failed copy deletes its destination.
  const clone = `${target}.clone`;
  try {
    await copyFile(`${DESCRIPTORS}/${from.fd}`, clone, constants.COPYFILE_FICLONE_FORCE);
  } catch {
    return false;
  }
  await rename(clone, target);
  return true;
}

async function writeDifferences(from: FileHandle, to: FileHandle, size: number): Promise<void> {
  const [wanted, present] = [Buffer.alloc(BLOCK_BYTES), Buffer.alloc(BLOCK_BYTES)];
  let position = 0;
  while (position < size) {
    const [source, copy] = await Promise.all([
      from.read(wanted, 0, BLOCK_BYTES, position),
      to.read(present, 0, BLOCK_BYTES, position),
    ]);
    if (source.bytesRead === 0) break;
    const block = wanted.subarray(0, source.bytesRead);
    const isSame = block.equals(present.subarray(0, copy.bytesRead));
    // After a short write, the rest of the block is compared again.
    position += isSame
      ? block.length
      : (await to.write(block, 0, block.length, position)).bytesWritten;
  }
  await to.truncate(position);
}
