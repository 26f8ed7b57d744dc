import { access, readdir, readFile, stat } from "node:fs/promises";
import type { DeviceNumbers } from "./io-limits.js";

/** Maximum depth of stacked block devices. */
const DEPTH_MAX = 16;

/**
 * Maps paths to their disks, as `major:minor`. A path is a block device, or a file on one.
 * Partitions and encrypted volumes resolve to the underlying disk, since the kernel limits only
 * disks. A path is omitted if it has no disk or the disk is unknown (btrfs, network).
 */
export async function disksOf(paths: readonly string[]): Promise<DeviceNumbers> {
  const disks = new Map<string, string>();
  for (const path of new Set(paths)) {
    const disk = await diskOf(path);
    if (disk !== undefined) disks.set(path, disk);
  }
  return disks;
}

async function diskOf(path: string): Promise<string | undefined> {
  let device = /^\/dev\/block\/(\d+:\d+)$/.exec(path)?.[1] ?? (await deviceAt(path));
  for (let depth = 0; device !== undefined && depth < DEPTH_MAX; depth++) {
    const below = await underlyingDevice(device);
    if (below === undefined) break;
    device = below;
  }
  return device && wholeDisk(device);
}

async function deviceAt(path: string): Promise<string | undefined> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined || found.isCharacterDevice()) return undefined;
  const number = found.isBlockDevice() ? found.rdev : found.dev;
  const major = deviceMajor(number);
  // File systems without a block device have major number 0.
  return major === 0 ? undefined : `${major}:${deviceMinor(number)}`;
}

/** Decodes makedev(3)'s format. No kernel has major numbers above 4095. */
function deviceMajor(number: number): number {
  return (number >>> 8) & 0xfff;
}

function deviceMinor(number: number): number {
  return (number & 0xff) | ((number >>> 12) & 0xfff00);
}

/** Returns the device under a device-mapper device, if there is exactly one. */
async function underlyingDevice(device: string): Promise<string | undefined> {
  const directory = `/sys/dev/block/${device}/slaves`;
  const [only, another] = await readdir(directory).catch((): string[] => []);
  if (only === undefined || another !== undefined) return undefined;
  return numberIn(`${directory}/${only}/dev`);
}

/** Resolves a partition to its disk. Only disks have a request queue. */
async function wholeDisk(device: string): Promise<string | undefined> {
  const directory = `/sys/dev/block/${device}`;
  const hasQueue = await access(`${directory}/queue`).then(
    () => true,
    () => false,
  );
  // The directory is a symlink into the disk's, so `..` must not be normalized away.
  return hasQueue ? device : numberIn(`${directory}/../dev`);
}

async function numberIn(file: string): Promise<string | undefined> {
  return (await readFile(file, "utf8").catch(() => undefined))?.trim();
}
