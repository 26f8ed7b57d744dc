import { link, lstat, mkdir, rename } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath } from "@flotilla/internal/node";
import { ifMissing } from "./files.js";
import { runProgram } from "./run-program.js";
import { FILE_ENTRY } from "./volume-disk.js";

/** The path of a machine that a volume's data moves to. */
export interface Destination {
  readonly path: string;
  /** The volume stands for a single file. */
  readonly isFile: boolean;
}

/** Returns the name under which a path's earlier content is kept when the copy with this ID takes its place. */
export function keptPathOf(path: string, copyId: string): string {
  return `${path}.before-${copyId}`;
}

/**
 * Puts a volume's data at a path. `fill` writes and syncs it beside the path, so that it appears by one rename.
 * Whatever has that path is renamed first, and never deleted.
 */
export async function placeAtPath(
  { path, isFile }: Destination,
  copyId: string,
  fill: (directory: string) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const staging = `${path}.incoming-${copyId}`;
  const eraseStaging = (): Promise<string> =>
    runProgram(["rm", "-rf", "--one-file-system", "--", staging], signal);

  // An earlier daemon may have begun the same move.
  await eraseStaging();
  await makeDirectories(dirname(path));
  await mkdir(staging, { mode: 0o700 });
  try {
    await fill(staging);
    const data = isFile ? join(staging, FILE_ENTRY) : staging;
    if (!(await exists(data))) throw new Error(`it holds a directory, but ${path} is a file`);

    let kept = keptPathOf(path, copyId);
    while (await exists(kept)) kept += "~";
    await rename(path, kept).catch(ifMissing(undefined));
    await takeName(data, path);
    await syncPath(dirname(path));
  } finally {
    await eraseStaging();
  }
}

/** Gives staged data a name. Throws if another program has just created a file there, which a rename would replace. */
async function takeName(data: string, path: string): Promise<void> {
  try {
    await link(data, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") throw error;
    // A directory has no links, and some file systems have none.
    await rename(data, path);
  }
}

async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(ifMissing(undefined))) !== undefined;
}
