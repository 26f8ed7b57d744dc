// The files and names with which `flotilla migrate` keeps Docker from running a moved project. The
// command installs them. The daemon checks them, and removes them when it is uninstalled.
import { execFile } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { access, constants, lstat, readFile, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { syncPath } from "./sync-path.js";

export { findSharedPath, isDataPath } from "./shared-files.js";

/** Marks the config-only networks that hold the names of moved networks in Docker. */
export const BLOCK_LABEL = "flotilla.guard";

/** The old containers that need no moved network are joined to this one, which does not exist. */
export const MISSING_NETWORK = "moved-to-flotilla";

/** Docker searches this directory before those of its packages. */
const PLUGIN_PATH = "/usr/local/lib/docker/cli-plugins/docker-compose";

/** The directory of the daemon's sockets for the wrappers. */
export const GUARD_SOCKETS = "/run/flotilla-guard";

/** The route by which the move tells the daemon to serve those sockets. */
export const GUARD_ROUTE = "POST /flotilla/v1/local/docker-guard";

/** The places of Docker's command, and of a Compose that would bypass that plug-in. */
const OTHER_PATHS = [
  "/usr/local/bin/docker",
  "/usr/bin/docker",
  "/root/.docker/cli-plugins/docker-compose",
  "/usr/local/bin/docker-compose",
  "/usr/bin/docker-compose",
];
const WRAPPER_START = "#!/bin/sh\n# Written by flotilla migrate.";
/** A larger file is the real program, and is not read. */
const WRAPPER_BYTES_MAX = 2 ** 18;
const PROGRAM_MS = 60_000;

/** The projects that a wrapper keeps from Docker. */
export interface GuardedProjects {
  /** Their commands go to Flotilla. */
  readonly moved: readonly string[];
  /** Their commands are refused, because a switch is unfinished. */
  readonly moving: readonly string[];
  /** The objects that they had in Docker. Release 0.7.0 recorded none. */
  readonly names: readonly GuardedName[];
}

/** An object of a guarded project, by its name in Docker. */
export interface GuardedName {
  /** An anonymous volume has another name in Flotilla. */
  readonly kind: "container" | "network" | "volume" | "anonymous-volume";
  readonly name: string;
  readonly project: string;
}

/** The settings of an installed wrapper. */
export interface Wrapper extends GuardedProjects {
  readonly dockerSocket: string;
  /** The name of that socket's group at the time of the move. It may be empty. */
  readonly dockerGroup: string;
  /** The daemon's socket as `unix://PATH`. If it is empty, the caller's context applies. */
  readonly endpoint: string;
  /** The directory in which it expects the daemon's sockets. A wrapper of release 0.7.0 uses none. */
  readonly sockets: string;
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

/** Returns the paths below `root` that need a wrapper: the plug-in, each other Compose, and `docker`. */
export function wrapperPaths(root = "/"): string[] {
  const others = OTHER_PATHS.map((path) => join(root, path));
  return [join(root, PLUGIN_PATH), ...others.filter(isWrappable)];
}

/** A link to a program such as snap acts on the name by which it is called, so it cannot be renamed. */
function isWrappable(path: string): boolean {
  if (!existsSync(path)) return false;
  return basename(path) !== "docker" || basename(realpathSync(path)) === "docker";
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
  return join(dirname(path), `original-${basename(path)}`);
}

/** Returns the settings of the wrapper at a path, or `undefined` if the path has none. */
export async function readWrapper(path: string): Promise<Wrapper | undefined> {
  const stats = await lstat(path).catch(() => undefined);
  if (!stats?.isFile() || stats.size > WRAPPER_BYTES_MAX) return undefined;
  const text = await readFile(path, "utf8");
  if (!text.startsWith(WRAPPER_START)) return undefined;

  const setting = (name: string): string =>
    new RegExp(`^_${name}='(.*)'$`, "m").exec(text)?.[1]?.replaceAll("'\\''", "'") ?? "";
  const words = (name: string): string[] => setting(name).match(/\S+/g) ?? [];
  return {
    moved: words("moved"),
    moving: words("moving"),
    names: words("names").map((word) => {
      const [kind, name = "", project = ""] = word.split(/[:=]/);
      return { kind: kind as GuardedName["kind"], name, project };
    }),
    dockerSocket: setting("docker_socket"),
    dockerGroup: setting("docker_group"),
    endpoint: setting("endpoint"),
    sockets: setting("sockets"),
  };
}

/** Returns the entry of a group, given its name or ID, from all of the system's databases. */
export async function findGroup(
  group: string | number,
): Promise<{ name: string; gid: number; members: string[] } | undefined> {
  const [name, , gid, members] = (await ask("getent", "group", `${group}`))?.split(":") ?? [];
  return name ? { name, gid: Number(gid), members: members?.match(/[^,]+/g) ?? [] } : undefined;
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
  const isPackaged = (await ask("dpkg-query", "--search", path)) !== undefined;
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
    // The user has since replaced or removed it, and meant this program.
    else await rm(original);
    await syncPath(dirname(path));
  }
  if (isDiverted) await changeDiversion("--remove", path);
  return isWrapper;
}

/** Returns the place where dpkg puts a package's file of this path. */
function packagedPlaceOf(path: string): Promise<string | undefined> {
  return ask("dpkg-divert", "--truename", path);
}

async function changeDiversion(action: "--add" | "--remove", path: string): Promise<void> {
  const options = ["--local", "--no-rename", "--divert", originalOf(path)];
  await promisify(execFile)("dpkg-divert", [...options, action, path], { timeout: PROGRAM_MS });
}

/** Returns undefined if the program fails, or the system lacks it. */
async function ask(program: string, ...args: string[]): Promise<string | undefined> {
  const answer = promisify(execFile)(program, args, { timeout: PROGRAM_MS });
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
