import { link, lstat, readlink, realpath, rename, statfs, unlink } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { splitLines } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import { ifMissing, runProgram } from "../../volumes/index.js";
import { namesIn, runOnPaths, startOnPaths, systemPath } from "./file-names.js";

/** The type that `statfs` reports for every FUSE file system. */
const FUSE = 0x65735546;

/** Copies a file, or the contents and attributes of a directory, with reflinks if possible. */
export async function copyFiles(from: string, to: string, signal: AbortSignal): Promise<void> {
  await runOnPaths(["cp", "--archive", "--reflink=auto", "-T", "--"], [from, to], signal);
}

/** Like {@link copyFiles} with more options of `cp`, but it skips the files that vanish meanwhile. */
export async function copyRemaining(
  from: string,
  to: string,
  options: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const copy = ["cp", "--archive", "--reflink=auto", ...options, "-T", "--"];
  const withErrors = ["sh", "-c", 'exec "$@" 2>&1', "sh", ...copy];
  const { stdout, done } = startOnPaths(withErrors, [from, to], signal, { mayFail: true });

  // cp has the same status for every error, so only its messages tell them apart.
  let failure: string | undefined;
  for await (const line of splitLines(stdout)) {
    if (!line.endsWith(": No such file or directory")) failure ??= line;
  }
  await done;
  if (failure !== undefined) throw new NodeError("failed", failure);
}

/** Deletes a file or a tree, if it exists. It is only for files that Flotilla has made itself. */
export function erase(path: string, signal: AbortSignal): Promise<void> {
  return runOnPaths(["rm", "-rf", "--one-file-system", "--"], [path], signal);
}

/** Renames a file or a tree within one mount. */
export function move(from: string, to: string): Promise<void> {
  return rename(systemPath(from), systemPath(to));
}

/**
 * Like {@link move}, but resolves to false if the files must be copied. That can be so within one mount:
 * between btrfs subvolumes, project quotas, or the disks of a mergerfs pool.
 */
export async function tryMove(from: string, to: string): Promise<boolean> {
  try {
    await move(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EXDEV") return false;
    throw error;
  }
  // mergerfs reports success if it has renamed a directory on any one of its disks.
  return (await typeOf(from)) === "missing";
}

/**
 * Like {@link tryMove}, but it replaces no file: the result is `taken` if another has the name `to`. Nothing
 * else may use `from`. It can be repeated after a crash.
 */
export async function moveIfFree(
  from: string,
  to: string,
): Promise<"moved" | "taken" | "needs-copy"> {
  // A rename would replace a file that has just appeared, and a new link cannot.
  const isLinked = await link(systemPath(from), systemPath(to)).then(
    () => true,
    () => isSameFile(from, to),
  );
  if (isLinked) {
    await unlink(systemPath(from));
    return "moved";
  }

  // This is a directory, which can replace only an empty one, or the file system has no links.
  if ((await typeOf(to)) !== "missing") return "taken";
  try {
    return (await tryMove(from, to)) ? "moved" : "needs-copy";
  } catch (error) {
    if ((await typeOf(to)) === "missing") throw error;
    return "taken";
  }
}

/** Tells whether two paths exist, and are names of one file that is no directory. */
export async function isSameFile(path: string, other: string): Promise<boolean> {
  const statOf = (name: string) =>
    lstat(systemPath(name), { bigint: true }).catch(ifMissing(undefined));
  const one = await statOf(path);
  const two = await statOf(other);
  if (one === undefined || two === undefined || one.isDirectory()) return false;
  return one.dev === two.dev && one.ino === two.ino;
}

/** Renames a file or a tree. If `to` is a directory that has `from` in it, it gets the entries and attributes. */
export async function moveContents(from: string, to: string, signal: AbortSignal): Promise<void> {
  if ((await typeOf(to)) === "missing") return move(from, to);
  for (const name of await namesIn(from)) await move(join(from, name), join(to, name));
  await copyFiles(from, to, signal);
}

/** Syncs the file system that has a path. */
export async function syncAll(path: string, signal: AbortSignal): Promise<void> {
  await runProgram(["sync", "--file-system", "--", path], signal);
  // Linux does not pass that request on to a FUSE program, such as mergerfs, whose files are on other disks.
  if ((await statfs(path)).type === FUSE) await runProgram(["sync"], signal);
}

/** Returns what is at a path, without following a link. */
export async function typeOf(path: string): Promise<"directory" | "file" | "missing"> {
  try {
    return (await lstat(systemPath(path))).isDirectory() ? "directory" : "file";
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return "missing";
    throw error;
  }
}

/** Like `realpath`, but the path or the target of its link may be missing. */
export async function resolvePath(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing(undefined));
  if (real !== undefined) return real;
  const parent = await resolvePath(dirname(path));
  const target = await readlink(path).catch(() => undefined);
  return target === undefined ? join(parent, basename(path)) : resolvePath(resolve(parent, target));
}
