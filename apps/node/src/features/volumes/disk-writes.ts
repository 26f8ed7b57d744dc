import { readFile, stat } from "node:fs/promises";

/** The position of "write sectors" in a block device's `stat` file. */
const WRITE_SECTORS = 6;

/**
 * Returns the number of sectors written since the boot to the block device that holds a path. It is
 * undefined for a file system without one device of its own, such as btrfs, ZFS or NFS.
 */
export async function sectorsWritten(path: string): Promise<number | undefined> {
  try {
    const { dev } = await stat(path, { bigint: true });
    // The encoding of major(3) and minor(3).
    const major = (dev >> 8n) & 0xfffn;
    const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
    const counters = await readFile(`/sys/dev/block/${major}:${minor}/stat`, "utf8");
    const sectors = Number(counters.trim().split(/\s+/)[WRITE_SECTORS]);
    // The count stays 0 if the device keeps no statistics.
    return sectors > 0 ? sectors : undefined;
  } catch {
    return undefined;
  }
}
