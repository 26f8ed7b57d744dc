// The files and names with which `flotilla migrate` keeps Docker from running a moved project. The
// command installs them. The daemon checks them, and removes them when it is uninstalled.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { access, constants, lstat, readFile, rename, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { syncPath } from "./sync-path.js";

export { findSharedPath, isDataPath } from "./shared-files.js";

/** Marks the config-only networks that hold the names of moved networks in Docker. */
export const BLOCK_LABEL = "flotilla.guard";

/** The old containers that need no moved network are joined to this one, which does not exist. */
export const MISSING_NETWORK = "moved-to-flotilla";

/** Docker searches this directory before those of its packages. */
const PLUGIN_PATH = "/usr/local/lib/docker/cli-plugins/docker-compose";

/** A Compose at one of these paths would bypass that plug-in. */
const OTHER_PATHS = [
  "/root/.docker/cli-plugins/docker-compose",
  "/usr/local/bin/docker-compose",
  "/usr/bin/docker-compose",
];
const WRAPPER_START = "#!/bin/sh\n# Written by flotilla migrate.";
/** A larger file is Compose itself, and is not read. */
const WRAPPER_BYTES_MAX = 2 ** 18;
const DPKG_MS = 60_000;

/** The projects that a wrapper keeps from Docker's Compose. */
export interface GuardedProjects {
  /** Their commands go to Flotilla. */
  readonly moved: readonly string[];
  /** Their commands are refused, because a switch is unfinished. */
  readonly moving: readonly string[];
}

/** The names and data of a moved project, which no new container of Docker may have. */
export interface Footprint {
  /** The names of its containers in Docker. */
  readonly names: readonly string[];
  /** The paths of the host to which they wrote. */
  readonly paths: readonly string[];
  /** Docker's volumes to which they wrote. */
  readonly volumes: readonly string[];
  /** The names of the other containers that ran on that data before the move, and so may continue. */
  readonly sharers: readonly string[];
}

/** Returns the paths below `root` that need a wrapper: the plug-in, and each other Compose. */
export function wrapperPaths(root = "/"): string[] {
  const others = OTHER_PATHS.map((path) => join(root, path));
  return [join(root, PLUGIN_PATH), ...others.filter((path) => existsSync(path))];
}

/** Returns those of {@link wrapperPaths} that can get one. Some systems have a read-only /usr. */
export async function writablePaths(): Promise<string[]> {
  const paths: string[] = [];
  for (const path of wrapperPaths()) {
    if (await isWritable(path)) paths.push(path);
  }
  return paths;
}

/** Returns the place of the program that a wrapper has replaced. Docker takes it for no plug-in. */
export function originalOf(path: string): string {
  return join(dirname(path), "original-docker-compose");
}

/** Returns the projects of the wrapper at a path, or `undefined` if the path has none. */
export async function readWrapper(path: string): Promise<GuardedProjects | undefined> {
  const stats = await lstat(path).catch(() => undefined);
  if (!stats?.isFile() || stats.size > WRAPPER_BYTES_MAX) return undefined;
  const text = await readFile(path, "utf8");
  if (!text.startsWith(WRAPPER_START)) return undefined;

  const namesIn = (line: RegExp): string[] => line.exec(text)?.[1]?.match(/\S+/g) ?? [];
  return { moved: namesIn(/^_moved='(.*)'$/m), moving: namesIn(/^_moving='(.*)'$/m) };
}

/** Puts back what the wrappers have replaced, and returns their paths. It touches no other program. */
export async function removeWrappers(root = "/"): Promise<string[]> {
  const removed: string[] = [];
  for (const path of [PLUGIN_PATH, ...OTHER_PATHS].map((one) => join(root, one))) {
    if (await removeWrapper(path)) removed.push(path);
  }

  const plugin = join(root, PLUGIN_PATH);
  if (removed.includes(plugin)) {
    // Directories that have other files stay.
    await rmdir(dirname(plugin)).catch(() => undefined);
    await rmdir(dirname(dirname(plugin))).catch(() => undefined);
  }
  return removed;
}

/** Makes dpkg upgrade and remove the replaced program instead of the wrapper, if a package has the path. */
export async function divertPackage(path: string): Promise<void> {
  const isPackaged = (await askDpkg("dpkg-query", "--search", path)) !== undefined;
  // A path can have only one diversion.
  if (isPackaged && (await packagedPlaceOf(path)) === path) await changeDiversion("--add", path);
}

/** Returns true if the path had a wrapper. It can be repeated. */
async function removeWrapper(path: string): Promise<boolean> {
  const original = originalOf(path);
  const isWrapper = (await readWrapper(path)) !== undefined;
  const isDiverted = (await packagedPlaceOf(path)) === original;
  const hasOriginal = await isPresent(original);

  if (isWrapper || hasOriginal) {
    const isWanted = isWrapper || (isDiverted && !(await isPresent(path)));
    if (!hasOriginal) await rm(path);
    else if (isWanted) await rename(original, path);
    // The user has since replaced or removed Compose, and meant this program.
    else await rm(original);
    await syncPath(dirname(path));
  }
  if (isDiverted) await changeDiversion("--remove", path);
  return isWrapper;
}

/** Returns the place where dpkg puts a package's file of this path. */
function packagedPlaceOf(path: string): Promise<string | undefined> {
  return askDpkg("dpkg-divert", "--truename", path);
}

async function changeDiversion(action: "--add" | "--remove", path: string): Promise<void> {
  const options = ["--local", "--no-rename", "--divert", originalOf(path)];
  await promisify(execFile)("dpkg-divert", [...options, action, path], { timeout: DPKG_MS });
}

/** Returns undefined if the program fails, or the system has no dpkg. */
async function askDpkg(program: string, ...args: string[]): Promise<string | undefined> {
  const answer = promisify(execFile)(program, args, { timeout: DPKG_MS });
  return answer.then(
    ({ stdout }) => stdout.trim(),
    () => undefined,
  );
}

async function isPresent(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined)) !== undefined;
}

async function isWritable(path: string): Promise<boolean> {
  try {
    await access(dirname(path), constants.W_OK);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" && (await isWritable(dirname(path)));
  }
}
