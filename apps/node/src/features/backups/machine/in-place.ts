import { mkdir, readdir, rename, rm, rmdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { NodeError } from "../../../errors.js";
import { isWithin, UNFINISHED } from "../../data/index.js";
import { runProgram } from "../../volumes/index.js";
import type { Restic } from "../restic/restic.js";

/** The start of the names of the directories that keep replaced files. Backups leave them out. */
export const ASIDE = ".before-restore-";

/** The paths in a directory that cannot be renamed with it. */
export interface Fixed {
  /** Their files are replaced, and kept on the same file system. */
  readonly mounts: readonly string[];
  /** These are no part of a backup, and stay as they are. */
  readonly excluded: readonly string[];
}

/** Returns the data directory and the repository, if they are below a path. */
export function excludedFrom(path: string, dataDirectory: string, { location }: Restic): string[] {
  return [resolve(dataDirectory), location].filter((one) => one !== path && isWithin(one, path));
}

/**
 * Moves a directory's files aside within it, calls `fill`, and moves them back if that fails. No
 * container may have the directory meanwhile. Returns the directories that keep the earlier files.
 */
export async function replaceInPlace(
  path: string,
  id: string,
  fixed: Fixed,
  fill: () => Promise<void>,
): Promise<string[]> {
  const { signal } = new AbortController();
  const sync = (): Promise<unknown> =>
    runProgram(["sync", "--file-system", path, ...fixed.mounts], signal);
  const before = await movableIn(path, fixed);
  const asides = [...before.keys()].map((directory) => join(directory, ASIDE + id));
  const mark = join(path, UNFINISHED);
  const wasWhole = await writeFile(mark, "", { flag: "wx" }).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === "EEXIST" ? false : Promise.reject(error)),
  );
  let isEmptied = false;
  try {
    await sync();
    for (const [directory, names] of before) {
      await mkdir(join(directory, ASIDE + id), { mode: 0o700 });
      for (const name of names)
        await rename(join(directory, name), join(directory, ASIDE + id, name));
    }
    isEmptied = true;
    await fill();
  } catch (error) {
    for (const [directory, names] of isEmptied ? await movableIn(path, fixed) : []) {
      for (const name of names)
        await runProgram(["rm", "-rf", "--one-file-system", "--", join(directory, name)], signal);
    }
    for (const aside of asides) {
      for (const name of await readdir(aside).catch(() => []))
        await rename(join(aside, name), join(dirname(aside), name));
      await rmdir(aside).catch(() => undefined);
    }
    await sync();
    if (wasWhole) await rm(mark);
    throw error;
  }
  await sync();
  await rm(mark);
  await sync();
  return asides;
}

/** Returns the entries that can be renamed, by their directories. */
async function movableIn(directory: string, fixed: Fixed): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>();
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const { name } = entry;
    const path = join(directory, name);
    const isOurs = name.startsWith(ASIDE) || name === UNFINISHED;
    if (isOurs || name === "lost+found" || fixed.excluded.includes(path)) continue;
    if (![...fixed.mounts, ...fixed.excluded].some((one) => isWithin(one, path))) {
      if (!found.get(directory)?.push(name)) found.set(directory, [name]);
    } else if (entry.isDirectory()) {
      for (const [inner, names] of await movableIn(path, fixed)) found.set(inner, names);
    } else {
      throw new NodeError("failed", `a file is mounted at ${path}`, { hint: "unmount it first" });
    }
  }
  return found;
}
