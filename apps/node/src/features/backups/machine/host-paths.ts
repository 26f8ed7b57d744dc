import { lstat, opendir } from "node:fs/promises";
import { isWithin, mountsWithin } from "../../data/index.js";

/** The mount points that one tag names. It is one argument of restic. */
const MOUNTS_MAX = 32;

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

/** Returns the `mounts` tag of a real path: the mount point that has it, and those below it. */
export async function mountsTag(path: string): Promise<string> {
  const all = [...new Set(await mountsWithin("/"))].sort((a, b) => a.length - b.length);
  const own = all.findLast((mount) => isWithin(path, mount)) ?? "/";
  const below = all.filter((mount) => mount !== path && isWithin(mount, path));
  return [own, ...below].slice(0, MOUNTS_MAX).map(encodeURIComponent).join(" ");
}
