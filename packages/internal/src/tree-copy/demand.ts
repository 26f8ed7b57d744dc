import { lstatSync } from "node:fs";
import { bytesOf, factsOf, isDirectory, isTracked, type Listing, type Version } from "./scan.js";

/** The room that a copy of some entries takes. */
export interface Demand {
  readonly inodes: number;
  readonly bytes: number;
  /** The least room with which they can be copied in portions. */
  readonly leastBytes: number;
}

const BLOCK_BYTES = 4_096;
/** The holes of a smaller file are not worth a system call. */
const SPARSE_BYTES_MIN = 1 << 20;
/** A file that has changed within this time is probably in use, so it belongs in the last portion. */
const IN_USE_MS = 2_000;

/** Measures entries of the tree at `root`, which were listed at `now`. */
export function demandOf(root: string, entries: Listing, now: number): Demand {
  const sizes = sizesOf(root, entries);
  let [bytes, inUseBytes, largestBytes] = [0, 0, 0];
  for (const [version, size] of sizes) {
    bytes += size;
    largestBytes = Math.max(largestBytes, size);
    if (isInUse(version, now)) inUseBytes += size;
  }
  return { inodes: sizes.size, bytes, leastBytes: Math.max(inUseBytes, largestBytes) };
}

/** Selects all directories among the entries, and as many files at rest as fit into `roomBytes`. */
export function portionOf(root: string, entries: Listing, now: number, roomBytes: number): Listing {
  const chosen = new Set<Version>();
  let bytes = 0;
  for (const [version, size] of sizesOf(root, entries)) {
    if (isDirectory(version) || isInUse(version, now) || bytes + size > roomBytes) continue;
    chosen.add(version);
    bytes += size;
  }
  return new Map([...entries].filter(([, version]) => isDirectory(version) || chosen.has(version)));
}

/** An untracked file is copied only during the pause, like one that is being written. */
function isInUse(version: Version, now: number): boolean {
  return !isTracked(version) || factsOf(version).changedAt > now - IN_USE_MS;
}

function sizesOf(root: string, entries: Listing): Map<Version, number> {
  const sizes = new Map<Version, number>();
  for (const [path, version] of entries) {
    const { size } = factsOf(version);
    const used = size < SPARSE_BYTES_MIN ? size : Math.min(size, allocatedAt(`${root}/${path}`));
    sizes.set(version, Math.ceil(used / BLOCK_BYTES) * BLOCK_BYTES);
  }
  return sizes;
}

function allocatedAt(path: string): number {
  const stats = lstatSync(bytesOf(path), { throwIfNoEntry: false });
  return (stats?.blocks ?? 0) * 512;
}
