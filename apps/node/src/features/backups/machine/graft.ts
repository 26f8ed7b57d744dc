import type { Stats } from "node:fs";
import { lstat, readdir, rename, utimes } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { erase, moveContents, typeOf } from "../../data/index.js";

/** A path at or inside the directory `root`. */
interface TreePath {
  readonly root: string;
  readonly path: string;
}

/**
 * Moves a restored file or directory out of a scratch tree, in place of whatever `target` has, and deletes
 * that tree. The parents that the target lacks come from there too, so they are as the backup has them.
 * The scratch tree must lie directly in the target's root.
 */
export async function graft(
  source: TreePath,
  target: TreePath,
  signal: AbortSignal,
): Promise<void> {
  if (target.path !== target.root && (await typeOf(target.path)) !== "missing") {
    await keepingTimes(dirname(target.path), () => erase(target.path, signal));
  }

  // Take the outermost parent along that the target has nothing in.
  let [from, to] = [source.path, target.path];
  while (from !== source.root && to !== target.root && basename(from) === basename(to)) {
    if (!(await isUnused(dirname(to), source, target))) break;
    [from, to] = [dirname(from), dirname(to)];
  }

  if (to === target.root) {
    const times = await lstat(from);
    await moveContents(from, to, signal);
    await setTimes(to, times);
  } else {
    await makeDirectories(dirname(to));
    await keepingTimes(dirname(to), () => rename(from, to));
  }
  await keepingTimes(target.root, () => erase(source.root, signal));
}

/** Tells whether a directory of the target is missing, or is its root and has only the scratch tree. */
async function isUnused(directory: string, source: TreePath, target: TreePath): Promise<boolean> {
  if (directory !== target.root) return (await typeOf(directory)) === "missing";
  return (await readdir(directory)).every((name) => name === basename(source.root));
}

/** Changes the entries of a directory, but not its times. */
export async function keepingTimes<T>(directory: string, change: () => Promise<T>): Promise<T> {
  const times = await lstat(directory);
  const result = await change();
  await setTimes(directory, times);
  return result;
}

function setTimes(path: string, { atimeMs, mtimeMs }: Stats): Promise<void> {
  return utimes(path, atimeMs / 1_000, mtimeMs / 1_000);
}
