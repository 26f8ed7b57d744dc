// mergerfs passes on the times of its branches. But the kernel sends it a write to a mapped file only when it
// writes the page back, and caches the times that it has received.
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import type { MountTable } from "../mount-table.js";
import { perlCommand } from "./perl.js";
import { hasVanished, type RunOptions, run } from "./programs.js";
import SCRIPT from "./read-attributes.pl?raw";

/** A mergerfs whose times are those of its branches. */
export interface Pool {
  /** As `MAJOR:MINOR`. */
  readonly device: string;
  readonly branches: readonly string[];
}

/** The values of each option with which a file's version stands for its content. "" is a release without it. */
const SAFE_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  // The others give different files one inode number.
  inodecalc: ["hybrid-hash", "devino-hash"],
  // With the others, the kernel keeps the old times or content of a file that is changed on its branch.
  "cache.writeback": ["false"],
  "cache.files": ["off", "partial", "auto-full", "per-process", "libfuse"],
  kernel_cache: ["false", ""],
  // A link may lead to any file system.
  "follow-symlinks": ["never", ""],
};

/** Describes the FUSE file system that has `path`, if it is a mergerfs whose changes can be found. */
export async function findPool(path: string, table: MountTable): Promise<Pool | undefined> {
  const device = deviceOf((await stat(path, { bigint: true })).dev);
  const top = table.find((mount) => mount.device === device && mount.root === "/");
  if (top === undefined || !(await canOpenMappings())) return undefined;

  const [branches = "", ...values] = await readOptions(top.point, [
    "branches",
    ...Object.keys(SAFE_OPTIONS),
  ]);
  const isSafe = Object.values(SAFE_OPTIONS).every((safe, index) => safe.includes(values[index]!));
  return isSafe ? { device, branches: parseBranches(branches) } : undefined;
}

/** Lists the branches of the mergerfs that is mounted at `point`. Any other file system has none. */
export async function listBranches(point: string, table: MountTable): Promise<string[]> {
  const mounted = table.findLast((mount) => mount.point === point);
  if (mounted?.type !== "fuse.mergerfs") return [];
  const top = table.find((mount) => mount.device === mounted.device && mount.root === "/");
  if (top === undefined) return [];

  const [branches = ""] = await readOptions(top.point, ["branches"]);
  return parseBranches(branches);
}

/** Reads options from the control file in a pool's top directory. An unknown one is empty. */
async function readOptions(top: string, options: readonly string[]): Promise<string[]> {
  const names = options.map((name) => `user.mergerfs.${name}`);
  const output = await run([
    ...perlCommand(SCRIPT, ["getxattr"]),
    join(top, ".mergerfs"),
    ...names,
  ]);
  return output.toString().split("\0");
}

/** Each branch ends with its mode, as in `/mnt/disk=RW`. */
function parseBranches(option: string): string[] {
  const branches = option.split(":").filter((branch) => branch !== "");
  return branches.map((branch) => branch.replace(/=[^=]*$/, ""));
}

/**
 * Writes back the pages that processes have changed in mapped files of these pools, which gives those files new
 * times. `sync` does not wait for FUSE to do that. A mapping that has ended was written back as it ended.
 */
export async function flushMappings(
  pools: readonly Pool[],
  options: Pick<RunOptions, "signal">,
): Promise<void> {
  const devices = new Set(pools.map(({ device }) => device));
  if (devices.size === 0) return;

  // Any mapping of a file could be gone by the time of the sync, so all of them are named.
  const links: string[] = [];
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    // The process may have exited.
    const maps = await readFile(`/proc/${pid}/maps`, "latin1").catch(() => "");
    const shared = maps.matchAll(/^0*(\w+)-0*(\w+) ...s \w+ (\w+):(\w+) /gm);
    for (const [, start, end, major, minor] of shared) {
      const device = `${Number(`0x${major}`)}:${Number(`0x${minor}`)}`;
      if (devices.has(device)) links.push(`/proc/${pid}/map_files/${start}-${end}\0`);
    }
  }
  if (links.length === 0) return;

  const input = Buffer.from(links.join(""));
  const tolerates = (line: string): boolean =>
    hasVanished(line) || /Stale file handle|No such process/.test(line);
  await run(["xargs", "-0", "sync", "--data", "--"], { ...options, input, tolerates });
}

/** Tells whether the links in `/proc/PID/map_files` can be followed. In a user namespace, they cannot. */
async function canOpenMappings(): Promise<boolean> {
  try {
    const [first] = await readdir("/proc/self/map_files");
    await stat(`/proc/self/map_files/${first}`);
    return true;
  } catch {
    return false;
  }
}

/** Converts a device number to `MAJOR:MINOR`. See makedev(3). */
function deviceOf(number: bigint): string {
  const major = (number >> 8n) & 0xfffn;
  const minor = (number & 0xffn) | ((number >> 12n) & 0xfff00n);
  return `${major}:${minor}`;
}
