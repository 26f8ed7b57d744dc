import { lstat, opendir } from "node:fs/promises";
import { isWithin } from "@flotilla/internal";
import { listBranches } from "@flotilla/internal/tree-copy";
import { resolvePath } from "../../data/index.js";
import { readMountTable } from "../../volumes/index.js";
import { pathsTag } from "../lost-mounts.js";

/** The mount points that one tag names. It is one argument of restic. */
const MOUNTS_MAX = 256;
/** The file systems that come and go with containers, and have no data of their own. */
const TRANSIENT_TYPES = ["overlay", "nsfs", "proc", "sysfs", "devpts", "mqueue", "cgroup2"];
/** ZFS mounts a snapshot here while it is read. */
const ZFS_SNAPSHOTS = "/.zfs/snapshot/";

/** Tells whether nothing is at a path. */
export function isMissing(path: string): Promise<boolean> {
  return lstat(path).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === "ENOENT",
  );
}

/** Tells whether a path is a directory without entries, apart from that of a new ext4 disk. */
export async function isEmpty(path: string): Promise<boolean> {
  try {
    for await (const { name } of await opendir(path)) if (name !== "lost+found") return false;
    return true;
  } catch {
    return false;
  }
}

/** Lists the mount points of this machine that can have a user's data, outermost first. */
export async function listMountPoints(): Promise<string[]> {
  const table = await readMountTable("self");
  const lasting = table.filter(
    ({ type, point }) => !TRANSIENT_TYPES.includes(type) && !point.includes(ZFS_SNAPSHOTS),
  );
  const points = new Set(["/", ...lasting.map(({ point }) => point)]);
  return [...points].sort((a, b) => a.length - b.length);
}

/**
 * Returns the `mounts` tag of a real path: the one of `mountPoints` that has it, those below it, and those that have
 * the branches of a mergerfs among them. A pool stays mounted when one of its disks is missing.
 */
export async function mountsTag(path: string, mountPoints: readonly string[]): Promise<string> {
  const mountOf = (inner: string): string =>
    mountPoints.findLast((mount) => isWithin(inner, mount)) ?? "/";
  const below = mountPoints.filter((mount) => mount !== path && isWithin(mount, path));
  const direct = [mountOf(path), ...below];

  const table = await readMountTable("self");
  const mounts = new Set(direct);
  for (const point of direct) {
    for (const branch of await listBranches(point, table)) {
      mounts.add(mountOf(await resolvePath(branch)));
    }
  }
  return pathsTag([...mounts].slice(0, MOUNTS_MAX));
}
