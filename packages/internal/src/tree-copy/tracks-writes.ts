import { stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { readMountTable } from "../mount-table.js";

/** ext4, XFS and btrfs change a file's times at the first write to a mapped page that is clean. */
const TRACKING = [0xef53, 0x58465342, 0x9123683e];

/** Tells whether a file below `source` keeps its times only while it keeps its content, once it is synced. */
export async function tracksWrites(source: string): Promise<boolean> {
  const hasMounts = (await readMountTable("self")).some(
    ({ point }) => point !== source && point.startsWith(join(source, "/")),
  );
  return !hasMounts && TRACKING.includes((await statfs(source)).type);
}

/** Tells whether the changes at a real path can be found, so that the rest can be copied before the pause. */
export async function canCopyLive(source: string): Promise<boolean> {
  const isRoot = process.getuid?.() === 0;
  return isRoot && (await stat(source)).isDirectory() && (await tracksWrites(source));
}
