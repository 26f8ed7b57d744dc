import { RaftError } from "../../index.js";
import { type Disk, type DiskFile, errorCode, readAll, writeAll } from "../disk/disk.js";
import { type Damage, refuseCorrupt } from "./damage.js";
import { FrameType, readFrame } from "./frame.js";
import { WalReplay } from "./replay.js";
import { readSegment, type Segment, segmentName, segmentSequence } from "./segment.js";
import type { WalIdentity, WalOptions } from "./types.js";

/** Bytes read to get a segment's header. Only a very long cluster ID would exceed this. */
const HEAD_BYTES_MAX = 4096;

/** The newest segment, which receives the writes. */
export interface ActiveSegment extends Segment {
  readonly sequence: number;
  readonly nonce: number;
  /** The offset for the next batch. */
  offset: number;
}

/** A segment that was skipped because its entries are not needed. */
interface UnreadSegment {
  readonly sequence: number;
  /** The segment has no live entry after this index. */
  readonly lastIndex: number;
}

/**
 * Reads the segments of a folder that may hold entries after `after`, repairs a torn tail, and leaves the
 * newest open for writing.
 */
export async function openSegments(
  disk: Disk,
  directory: string,
  options: WalIdentity & Required<Pick<WalOptions, "leaveEntries" | "after">>,
): Promise<{
  replay: WalReplay;
  unread: readonly UnreadSegment[];
  active: ActiveSegment | null;
}> {
  const { leaveEntries, after, ...identity } = options;
  await disk.makeDirectory(directory);
  const names = await disk.list(directory);
  for (const name of names) {
    if (name.endsWith(".tmp")) await disk.remove(`${directory}/${name}`);
  }
  // An earlier process may have exited before its renames were durable.
  await disk.syncDirectory(directory);
  const replay = new WalReplay(identity, refuseCorrupt, leaveEntries);
  let active: ActiveSegment | null = null;
  // With `leaveEntries`, nothing refers to a segment's buffer afterwards, so it is reused.
  let memory: Uint8Array | undefined;
  const sequences = sequencesOf(names, directory, refuseCorrupt);
  const unread = after > 0 ? await findUnneeded(disk, directory, sequences, after) : [];
  for (const sequence of sequences.slice(unread.length)) {
    const newest = sequence === sequences.at(-1);
    const path = `${directory}/${segmentName(sequence)}`;
    const file = await openExisting(disk, path, "existing");
    try {
      const bytes = await readSegment(file, memory);
      if (leaveEntries) memory = bytes;
      const { last, end, nonce, torn } = replay.segment(bytes, path, sequence, newest);
      if (torn) await writeAll(file, new Uint8Array(bytes.length - end), end);
      if (newest) await settle(file, bytes.subarray(last, end), last);
      if (newest) active = { file, path, size: bytes.length, sequence, nonce, offset: end };
    } finally {
      if (!active) await file.close();
    }
  }
  return { replay, unread, active };
}

/**
 * Finds the segments that end at or before `after`. They can be skipped because each segment starts
 * with the preceding entry's index, the hard state and the newest snapshots.
 */
async function findUnneeded(
  disk: Disk,
  directory: string,
  sequences: readonly number[],
  after: number,
): Promise<UnreadSegment[]> {
  for (let at = sequences.length - 1; at > 0; at--) {
    const lastIndex = await indexBefore(disk, `${directory}/${segmentName(sequences[at]!)}`);
    // Skip nothing, so that the full replay reports the damage.
    if (lastIndex === null) return [];
    if (lastIndex > after) continue;
    return sequences.slice(0, at).map((sequence) => ({ sequence, lastIndex }));
  }
  return [];
}

/** Index of the last entry before a segment; null where its head cannot be read. */
async function indexBefore(disk: Disk, path: string): Promise<number | null> {
  const file = await openExisting(disk, path, "read");
  try {
    const bytes = new Uint8Array(HEAD_BYTES_MAX);
    const head = readFrame(bytes.subarray(0, await readAll(file, bytes, 0)), 0, null);
    return head?.type === FrameType.Segment ? head.index : null;
  } finally {
    await file.close();
  }
}

/** Reads all segments without modifying them. Continues past damage unless `onDamage` throws. */
export async function readSegments(
  disk: Disk,
  directory: string,
  names: readonly string[],
  onDamage: (damage: Damage) => void,
): Promise<WalReplay> {
  const replay = new WalReplay(null, onDamage);
  const sequences = sequencesOf(names, directory, onDamage);
  for (const sequence of sequences) {
    const path = `${directory}/${segmentName(sequence)}`;
    const file = await openExisting(disk, path, "read");
    try {
      const bytes = await readSegment(file);
      replay.segment(bytes, path, sequence, sequence === sequences.at(-1));
    } finally {
      await file.close();
    }
  }
  return replay;
}

/** Returns the segment sequence numbers, oldest first. A gap is reported as damage. */
function sequencesOf(
  names: readonly string[],
  directory: string,
  onDamage: (damage: Damage) => void,
): number[] {
  const sequences = names.map(segmentSequence).filter((sequence) => sequence !== null);
  sequences.sort((a, b) => a - b);
  for (const [at, sequence] of sequences.entries()) {
    const expected = at === 0 ? sequence : sequences[at - 1]! + 1;
    if (sequence === expected) continue;
    const file = `${directory}/${segmentName(expected)}`;
    onDamage({ file, offset: 0, index: 0, kind: "corrupt", what: "this segment is missing" });
  }
  return sequences;
}

async function openExisting(
  disk: Disk,
  path: string,
  mode: "existing" | "read",
): Promise<DiskFile> {
  try {
    return await disk.open(path, mode);
  } catch (cause) {
    throw new RaftError("storage-failed", `${path}: ${errorCode(cause) ?? cause}`, { cause });
  }
}

/**
 * Rewrites and syncs the last batch, which may not be durable. If its writer was killed before the
 * fsync, it is only in the page cache. If the fsync failed, the kernel has marked the lost pages
 * clean. This sync also persists the zeroing of a torn tail, part of which might otherwise look
 * valid later.
 */
async function settle(file: DiskFile, batch: Uint8Array, offset: number): Promise<void> {
  await writeAll(file, batch, offset);
  await file.sync();
}
