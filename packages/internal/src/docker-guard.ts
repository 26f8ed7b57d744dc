// The files and names with which `flotilla migrate` keeps Docker from running a moved project. The
// command installs them. The daemon checks them, and removes them when it is uninstalled.
import { existsSync } from "node:fs";
import { access, constants, lstat, readFile, rename, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncPath } from "./sync-path.js";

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

/** The projects that a wrapper keeps from Docker's Compose. */
export interface GuardedProjects {
  /** Their commands go to Flotilla. */
  readonly moved: readonly string[];
  /** Their commands are refused, because a switch is unfinished. */
  readonly moving: readonly string[];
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
  for (const path of wrapperPaths(root)) {
    if ((await readWrapper(path)) === undefined) continue;
    const hasOriginal = await lstat(originalOf(path)).catch(() => undefined);
    await (hasOriginal ? rename(originalOf(path), path) : rm(path));
    await syncPath(dirname(path));
    removed.push(path);
  }

  const plugin = join(root, PLUGIN_PATH);
  if (removed.includes(plugin)) {
    // Directories that have other files stay.
    await rmdir(dirname(plugin)).catch(() => undefined);
    await rmdir(dirname(dirname(plugin))).catch(() => undefined);
  }
  return removed;
}

async function isWritable(path: string): Promise<boolean> {
  try {
    await access(dirname(path), constants.W_OK);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" && (await isWritable(dirname(path)));
  }
}
