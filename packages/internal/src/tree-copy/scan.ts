import { type BigIntStats, lstatSync } from "node:fs";
import { hasVanished, run } from "./programs.js";

/**
 * One state of an inode, as `TYPE DEVICE:INODE CTIME SIZE`. No program can set a ctime, and every write,
 * rename, link or change of attributes gives the inode a new one. Further words may follow.
 */
export type Version = string;

/** Ends a version whose ctime may miss writes. */
const UNTRACKED = " untracked";

/**
 * The version at each relative path of a tree. The root is "", and a directory precedes its entries. A
 * name can be any bytes, so each character of a path stands for one byte.
 */
export type Listing = ReadonlyMap<string, Version>;

/**
 * Lists a tree. `excluded` has absolute paths, and patterns with `*` for names. Entries that vanish meanwhile are left
 * out, and so are unreadable ones if the tree `isLive`.
 */
export async function scan(
  root: string,
  excluded: readonly string[],
  isLive: boolean,
): Promise<Map<string, Version>> {
  const literal = (path: string): string => path.replaceAll(/[*?[\\]/g, "\\$&");
  const pruned = excluded.flatMap((word) => {
    const test = word.startsWith("/") ? ["-path", literal(word)] : ["-name", word];
    return [...test, "-prune", "-o"];
  });
  const command = ["find", root, ...pruned, "-printf", "%y %D:%i %C@ %s\\0%P\\0"];
  const output = await run(command, { tolerates: isLive ? mayPass : hasVanished });
  const listing = parseListing(output);
  if (!listing.has("")) throw new Error(`${root} was moved or removed`);
  return listing;
}

/** Tells whether a later scan may be spared an error of find. A directory that is mounted inside itself stays so. */
function mayPass(line: string): boolean {
  return line.startsWith("find: ") && !line.includes("File system loop detected");
}

/** Tells whether {@link scan} leaves out an absolute path, given in the form that a listing has. */
export function isExcluded(path: string, excluded: readonly string[]): boolean {
  return excluded.map(rawPath).some((word) => {
    if (word.startsWith("/")) return word === path;
    const pattern = word.replaceAll(/[^\w*]/g, "\\$&").replaceAll("*", ".*");
    return new RegExp(`^${pattern}$`, "s").test(splitPath(path)[1]);
  });
}

/** Returns the version of the regular file at an absolute path, if one is there. It equals none of a scan. */
export function presentVersion(path: string): Version | undefined {
  const stats = lstatSync(bytesOf(path), { bigint: true, throwIfNoEntry: false });
  if (!stats?.isFile()) return undefined;
  return `f ${inodeOf(stats)} ${Date.now() / 1_000} ${stats.size}`;
}

/** Returns a file's `DEVICE:INODE`, as a version has it. Node makes half of mergerfs's inode numbers negative. */
export function inodeOf({ dev, ino }: BigIntStats): string {
  return `${dev}:${BigInt.asUintN(64, ino)}`;
}

/** Reads pairs of a version and a path, each of which ends with a zero byte. */
export function parseListing(output: Buffer): Map<string, Version> {
  const words = output.toString("latin1").split("\0");
  const listing = new Map<string, Version>();
  for (let index = 0; index + 1 < words.length; index += 2) {
    listing.set(words[index + 1]!, words[index]!);
  }
  return listing;
}

/** Returns the facts in a version. `inode` includes the device. */
export function factsOf(version: Version): {
  readonly type: string;
  readonly inode: string;
  readonly changedAt: number;
  readonly size: number;
} {
  const [type = "", inode = "", seconds, size] = version.split(" ");
  return { type, inode, changedAt: Number(seconds) * 1_000, size: Number(size) };
}

/** Marks a version as one that may stand for several contents, however old it is. */
export function untracked(version: Version): Version {
  return `${version}${UNTRACKED}`;
}

/** Tells whether a version lacks the mark of {@link untracked}. */
export function isTracked(version: Version): boolean {
  return !version.endsWith(UNTRACKED);
}

/** Gives each directory a version of its own. A bind mount can show one twice, and its copies cannot be links. */
export function separateDirectories(listing: Map<string, Version>): void {
  const counts = new Map<Version, number>();
  for (const [path, version] of listing) {
    if (!isDirectory(version)) continue;
    const count = counts.get(version) ?? 0;
    counts.set(version, count + 1);
    if (count > 0) listing.set(path, `${version} ${count}`);
  }
}

/** File times come from a coarse clock, some have whole seconds, and a write sets them when it begins. */
export const SLACK_MS = 2_000;

/**
 * Tells whether a version stands for only one content. A write to a mapped page that is dirty already
 * changes no time. After a sync, a file can have such pages only if its ctime is later than the sync's start.
 */
export function isSettled(version: Version, syncedAt: number): boolean {
  return isTracked(version) && factsOf(version).changedAt < syncedAt - SLACK_MS;
}

/** Tells whether a version is that of a directory. */
export function isDirectory(version: Version | undefined): boolean {
  return version?.startsWith("d") === true;
}

/** Splits a relative path into its directory and its name. */
export function splitPath(path: string): [directory: string, name: string] {
  const slash = path.lastIndexOf("/");
  return [path.slice(0, Math.max(0, slash)), path.slice(slash + 1)];
}

/** Converts an ordinary path to the form that a {@link Listing} has. */
export function rawPath(path: string): string {
  return Buffer.from(path).toString("latin1");
}

/** Converts a path of that form to the one that `node:fs` takes. */
export function bytesOf(path: string): Buffer {
  return Buffer.from(path, "latin1");
}
