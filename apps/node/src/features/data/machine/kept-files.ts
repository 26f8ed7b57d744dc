// Takes files out of a folder that other programs may be using, and loses none of their writes.
import { mkdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ifMissing } from "../../volumes/index.js";
import DROP_SPARE from "./drop-spare.pl?raw";
import { runOnPaths, systemPath } from "./file-names.js";
import { copyRemaining, move, syncAll, tryMove, typeOf } from "./files.js";

/** A longer name is cut before it gets a prefix or a number. Most file systems allow 255 bytes. */
const NAME_BYTES_MAX = 200;
/** The characters that remain of such a name. Each takes up to four bytes. */
const CUT_NAME_LENGTH = 50;

/** The place for the entries that leave one directory. */
export interface Keep {
  /** An existing directory. */
  readonly directory: string;
  /** Precedes the name of an entry that cannot be renamed to there, and that is still being written. */
  readonly busyPrefix: string;
}

/**
 * Deletes the files at `path` of which `copy` has the same content and attributes under the same name, and
 * which no process has open for writing. `copy` must be synced. All other files stay. If `copy` is a
 * snapshot of `path` that was taken after `snapshotAfterMs`, the files that are older are not read.
 */
export function dropSpare(
  path: string,
  copy: string,
  signal: AbortSignal,
  snapshotAfterMs = 0,
): Promise<void> {
  const time = String(Math.max(0, Math.floor(snapshotAfterMs / 1_000)));
  return runOnPaths(["perl", "-e", DROP_SPARE, process.arch, time], [path, copy], signal);
}

/**
 * Moves files and trees into a directory, and replaces nothing there. A path that has vanished is no error.
 * After a crash, a call with the paths that remain completes the move.
 */
export async function moveOut(
  paths: readonly string[],
  { directory, busyPrefix }: Keep,
  signal: AbortSignal,
): Promise<void> {
  const unmoved: string[] = [];
  for (const path of paths) {
    const target = await freeName(join(directory, basename(path)));
    const isMoved = await tryMove(path, target).catch(ifMissing(false));
    if (!isMoved && (await typeOf(path)) !== "missing") unmoved.push(path);
  }
  if (unmoved.length === 0) return;

  // A copy lacks the writes that come after it, so only what still equals its copy is deleted.
  for (const path of unmoved) {
    await copyRemaining(path, join(directory, basename(path)), ["--backup=numbered"], signal);
  }
  await syncAll(directory, signal);
  for (const path of unmoved) {
    await dropSpare(path, join(directory, basename(path)), signal);
    const target = await freeName(busyPrefix + shortened(basename(path)));
    await move(path, target).catch(ifMissing(undefined));
  }
}

/** Returns a directory of this name inside the one that keeps files. It is created if it is missing. */
export async function keepBelow(keep: Keep, name: string): Promise<Keep> {
  let directory = join(keep.directory, name);
  if ((await typeOf(directory)) !== "directory") {
    directory = await freeName(directory);
    await mkdir(systemPath(directory));
  }
  return { directory, busyPrefix: keep.busyPrefix };
}

/** Returns `path`, or else the first of `PATH.~1~`, `PATH.~2~` and so on, that does not exist. */
export async function freeName(path: string): Promise<string> {
  if ((await typeOf(path)) === "missing") return path;
  const stem = join(dirname(path), shortened(basename(path)));
  const taken = await numberedAfter(stem);
  return numbered(stem, taken.length + 1);
}

/** Lists the existing paths that {@link freeName} has chosen for `path`, oldest first. */
export async function takenNames(path: string): Promise<string[]> {
  const later = await numberedAfter(join(dirname(path), shortened(basename(path))));
  return (await typeOf(path)) === "missing" ? later : [path, ...later];
}

async function numberedAfter(stem: string): Promise<string[]> {
  const paths: string[] = [];
  for (;;) {
    const next = numbered(stem, paths.length + 1);
    if ((await typeOf(next)) === "missing") return paths;
    paths.push(next);
  }
}

function numbered(stem: string, number: number): string {
  return `${stem}.~${number}~`;
}

function shortened(name: string): string {
  if (Buffer.byteLength(name) <= NAME_BYTES_MAX) return name;
  return Array.from(name).slice(0, CUT_NAME_LENGTH).join("");
}
