/** Applies the difference between two versions of an upload to a copy that a container has written to. */
import { chmod, lchown, mkdir, rename, rm, rmdir } from "node:fs/promises";
import { type Entry, isSame, parentsOf, pathIn, readEntry, type Tree, walk } from "./tree.js";

/** One merge. Each directory has the entry `content`, and no container may be using it. */
export interface Merge {
  readonly copy: string;
  /** The version that the copy was made from. */
  readonly base: Tree;
  readonly next: Tree;
  /** The next version, unpacked. The merge takes files out of it. */
  readonly unpacked: string;
  /** Gets the container's files that the next version changes too. It is created if there are any. */
  readonly aside: string;
}

/** Changes only the entries that differ between the versions. It can be repeated after an interruption. */
export async function merge(versions: Merge): Promise<void> {
  const { base, next } = versions;
  const removed = [...base].filter(([name]) => !next.has(name));
  for (const [name, entry] of removed.reverse()) await remove(name, entry, versions);

  // The container may have deleted or replaced a directory in which a file changes.
  const changed = [...next].filter(([name, entry]) => !isSame(entry, base.get(name)));
  const needed = new Set(changed.flatMap(([name]) => [...parentsOf(name), name]));
  for (const [name, entry] of next) {
    if (needed.has(name)) await install(name, entry, versions);
    const before = base.get(name);
    if (before !== undefined && !hasSameAttributes(before, entry)) {
      const present = await readEntry(versions.copy, name);
      if (present?.type === entry.type) await setAttributes(pathIn(versions.copy, name), entry);
    }
  }
}

/** Moves the files that a merge has set aside back, unless the container has changed their places since. */
export async function bringBack(copy: string, version: Tree, aside: string): Promise<void> {
  const directories: string[] = [];
  for await (const [name, stats] of walk(aside)) {
    if (stats.isDirectory()) {
      directories.push(name);
      continue;
    }
    const present = await readEntry(copy, name);
    const parent = parentsOf(name).at(-1);
    const hasParent = parent === undefined || (await readEntry(copy, parent))?.type === "directory";
    const isFree = present?.type !== "directory" && isSame(present, version.get(name));
    if (hasParent && isFree) await rename(pathIn(aside, name), pathIn(copy, name));
  }
  for (const name of directories.reverse()) await removeIfEmpty(pathIn(aside, name));
  await removeIfEmpty(aside);
}

/** A directory stays if the container has put files in it. */
async function remove(name: string, entry: Entry, versions: Merge): Promise<void> {
  const path = pathIn(versions.copy, name);
  const present = await readEntry(versions.copy, name);
  if (present === undefined) return;

  if (present.type === "directory") await removeIfEmpty(path);
  else if (isSame(present, entry)) await rm(path);
  else await setAside(name, versions);
}

async function install(name: string, entry: Entry, versions: Merge): Promise<void> {
  const { copy, base, unpacked } = versions;
  const path = pathIn(copy, name);
  const present = await readEntry(copy, name);
  if (isSame(present, entry)) return;

  if (present?.type === "directory") {
    if (!(await removeIfEmpty(path))) await setAside(name, versions);
  } else if (present !== undefined) {
    if (isSame(present, base.get(name))) await rm(path);
    else await setAside(name, versions);
  }

  if (entry.type !== "directory") return rename(pathIn(unpacked, name), path);
  await mkdir(path);
  await setAttributes(path, entry);
}

async function setAside(name: string, { copy, aside }: Merge): Promise<void> {
  await mkdir(pathIn(aside, parentsOf(name).at(-1) ?? ""), { recursive: true, mode: 0o700 });
  await rename(pathIn(copy, name), pathIn(aside, name));
}

function hasSameAttributes(first: Entry, second: Entry): boolean {
  return first.mode === second.mode && first.uid === second.uid && first.gid === second.gid;
}

/** Only root gives files away, as when tar unpacks them. */
async function setAttributes(path: Buffer, { type, mode, uid, gid }: Entry): Promise<void> {
  if (process.getuid?.() === 0) await lchown(path, uid, gid);
  if (type !== "symlink") await chmod(path, mode);
}

/** Returns whether the directory was empty. */
async function removeIfEmpty(path: Buffer | string): Promise<boolean> {
  try {
    await rmdir(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTEMPTY") return false;
    throw error;
  }
}
