import { lstat, readlink, realpath, rename } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { ifMissing, runProgram } from "../../volumes/index.js";
import { runOnPaths, systemPath } from "./file-names.js";

/** Copies a file, or the contents and attributes of a directory, with reflinks if possible. */
export async function copyFiles(from: string, to: string, signal: AbortSignal): Promise<void> {
  await runOnPaths(["cp", "--archive", "--reflink=auto", "-T", "--"], [from, to], signal);
}

/** Gives a tree's files a second name, which takes no space. Nothing may write to them afterwards. */
export async function linkFiles(from: string, to: string, signal: AbortSignal): Promise<void> {
  await runProgram(["cp", "--archive", "--link", "-T", "--", from, to], signal);
}

/** Deletes a file or a tree, if it exists. */
export async function erase(path: string, signal: AbortSignal): Promise<void> {
  await runOnPaths(["rm", "-rf", "--one-file-system", "--"], [path], signal);
}

/** Renames a file or a tree within one mount. */
export function move(from: string, to: string): Promise<void> {
  return rename(systemPath(from), systemPath(to));
}

/** Syncs the file system that has a path. */
export async function syncAll(path: string, signal: AbortSignal): Promise<void> {
  await runProgram(["sync", "--file-system", "--", path], signal);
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
