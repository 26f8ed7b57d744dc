// `restic find` skips the directories that it cannot read, whereas `ls` and `stats` fail at the first.
import type { Readable } from "node:stream";
import type { Damage } from "./damage-messages.js";
import { ResticError } from "./errors.js";
import type { Restic } from "./restic.js";
import { escapePattern, LONG_MS } from "./transfer.js";

/** IDs in the arguments of one run. */
const IDS_MAX = 5_000;
/** No match is longer than this, in characters. */
const MATCH_MAX = 64 << 10;

/** Runs `restic find`, and visits each match of a global pattern in its JSON, which is one long line. */
export async function scanFind(
  restic: Restic,
  args: readonly string[],
  pattern: RegExp,
  visit: (match: RegExpMatchArray) => void,
  signal: AbortSignal,
): Promise<void> {
  async function read(output: Readable): Promise<void> {
    let rest = "";
    for await (const chunk of output.setEncoding("utf8")) {
      const text = rest + chunk;
      let end = 0;
      for (const match of text.matchAll(pattern)) {
        visit(match);
        end = match.index + match[0].length;
      }
      rest = text.slice(end).slice(-MATCH_MAX);
    }
  }
  const options = { signal, read, limitMs: LONG_MS, isUrgent: true };
  await restic.run(["find", "--no-lock", "--json", ...args], options);
}

/**
 * Returns a handler for a failure to measure a path of a snapshot. It returns the bytes of the files in the
 * directories that can be read.
 */
export function orReadableSize(
  restic: Restic,
  snapshot: string,
  path: string,
  signal: AbortSignal,
): (error: unknown) => Promise<number> {
  return async (error) => {
    if (!(error instanceof ResticError)) throw error;
    let bytes = 0;
    const add = ([, size]: RegExpMatchArray): void => {
      bytes += Number(size);
    };
    const args = ["--snapshot", snapshot, escapePattern(path)];
    await scanFind(restic, args, /"size":(\d+)[,}]/g, add, signal);
    return bytes;
  };
}

/** Returns the paths of a snapshot's files that have any of these blobs. */
export async function filesWithBlobs(
  restic: Restic,
  snapshot: string,
  blobs: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const paths = new Set<string>();
  const add = ([, quoted = ""]: RegExpMatchArray): void => void paths.add(JSON.parse(quoted));
  for (let start = 0; start < blobs.length; start += IDS_MAX) {
    const args = ["--blob", "--snapshot", snapshot, ...blobs.slice(start, start + IDS_MAX)];
    await scanFind(restic, args, /"path":("(?:[^"\\]|\\.)*"),/g, add, signal);
  }
  return [...paths];
}

/** Returns the IDs of the snapshots that refer to a lost blob, or have a directory that cannot be read. */
export async function snapshotsWithLosses(
  restic: Restic,
  { lostBlobs, lostTrees }: Damage,
  signal: AbortSignal,
): Promise<string[]> {
  const snapshots = new Set<string>();
  const add = ([, id = ""]: RegExpMatchArray): void => void snapshots.add(id);
  const pattern = /(?:"snapshot":"|which belongs to snapshot )([0-9a-f]{8})/g;
  // Any search names the unreadable directories.
  const blobs = lostBlobs.length > 0 ? lostBlobs : lostTrees.slice(0, 1);
  for (let start = 0; start < blobs.length; start += IDS_MAX) {
    const args = ["--blob", ...blobs.slice(start, start + IDS_MAX)];
    await scanFind(restic, args, pattern, add, signal);
  }
  return [...snapshots];
}
