// A scan is not atomic. It misses a directory that moves from a place that it has yet to read to one that it
// has read, and it may not even see an error.
import { type BigIntStats, type Dirent, lstatSync, readdirSync } from "node:fs";
import { hasMoved } from "./open-directories.js";
import {
  bytesOf,
  factsOf,
  inodeOf,
  isDirectory,
  isExcluded,
  type Listing,
  rawPath,
  splitPath,
} from "./scan.js";

/** A scan of a tree, and the copy that has followed it. */
export interface Pass {
  readonly root: string;
  readonly excluded: readonly string[];
  readonly listing: Listing;
  /** The listed paths that could not be copied. */
  readonly missing: readonly string[];
  /** A directory with an earlier ctime is as it was listed. */
  readonly changedSince: number;
  /** A directory that was created after this time need not be in the copy. */
  readonly pausedAt: number;
}

/** Returns the present path of a directory whose files a pass has missed because it was moved. */
export function findMovedDirectory(pass: Pass): string | undefined {
  const { listing, excluded, changedSince, pausedAt } = pass;
  const root = rawPath(pass.root);
  const pending = new Set<string>();
  for (const [path, version] of listing) {
    const stats = isDirectory(version) ? statsOf(`${root}/${path}`) : undefined;
    if (stats?.isDirectory() && stats.ctimeMs >= changedSince) pending.add(path);
  }

  const missing = new Set(pass.missing);
  let copied: Set<string> | undefined;
  for (const parent of pending) {
    for (const entry of entriesOf(`${root}/${parent}`).filter((one) => one.isDirectory())) {
      const name = entry.name.toString("latin1");
      const path = parent === "" ? name : `${parent}/${name}`;
      const absolute = `${root}/${path}`;
      const stats = statsOf(absolute);
      if (stats === undefined || isExcluded(absolute, excluded)) continue;

      const inode = inodeOf(stats);
      if (factsOf(listing.get(path) ?? "").inode === inode && !missing.has(path)) continue;

      copied ??= copiedDirectories(pass);
      // Some file systems record no time of creation.
      const isOld = (stats.birthtimeMs || stats.mtimeMs) <= pausedAt;
      if (isOld && !copied.has(inode) && entriesOf(absolute).length > 0) return path;
      // An old directory may have been moved into it.
      pending.add(path);
    }
  }
  return undefined;
}

/** Returns the inodes of the directories that were copied whole. One that moves before it is read looks empty. */
function copiedDirectories({ listing, missing }: Pass): Set<string> {
  const paths = new Set<string>();
  for (const path of listing.keys()) paths.add(splitPath(path)[0]);
  for (const entry of missing) {
    for (let path = entry; path !== ""; [path] = splitPath(path)) paths.delete(path);
  }
  return new Set([...paths].map((path) => factsOf(listing.get(path) ?? "").inode));
}

function statsOf(path: string): BigIntStats | undefined {
  return unlessMoved(() => lstatSync(bytesOf(path), { bigint: true }));
}

function entriesOf(path: string): Dirent<Buffer>[] {
  const options = { encoding: "buffer", withFileTypes: true } as const;
  return unlessMoved(() => readdirSync(bytesOf(path), options)) ?? [];
}

function unlessMoved<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (hasMoved(error)) return undefined;
    throw error;
  }
}
