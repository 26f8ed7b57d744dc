import type { JournalEntry, JournalOptions } from "../types.js";
import { decodeEntries, decodeEntry, WARNING } from "./entry.js";
import { firstEntry, listSegments, readBackward, readBlocks } from "./segments.js";
import type { JournalWriter } from "./writer.js";

/** A reader's position: a segment, and the byte offset of the first unread line. */
interface Place {
  readonly firstCursor: number;
  readonly offset: number;
}

/** Where a read begins. */
interface Start {
  /** Undefined for the oldest segment. */
  readonly place?: Place | undefined;
  /** The cursor of the entry before that place. Undefined if the journal has none. */
  readonly cursor?: number | undefined;
}

/** Resolves when a reader may do about `costMs` of work. */
export type Pace = (costMs: number) => Promise<void> | undefined;

/** The fewest entries that a reader gets between two calls of {@link Pace}. Shorter reads never wait. */
export const PACED_ENTRIES = 256;

/** An estimate for decoding an entry and sending it to a client. */
const ENTRY_MS = 0.003;

/** Counts entries that were read. Its result is to be awaited, if there is one. */
type Count = (entries: number) => Promise<void> | undefined;

function counter(pace: Pace | undefined): Count {
  let unpaid = 0;
  return (entries) => {
    unpaid += entries;
    if (unpaid < PACED_ENTRIES) return undefined;
    const costMs = unpaid * ENTRY_MS;
    unpaid = 0;
    return pace?.(costMs);
  };
}

/**
 * Reads a unit's journal from its files, in batches that are never empty. A follower has no queue: it
 * waits for a write and resumes at its last position, so a slow one costs no memory. A notice stands
 * in for entries that are gone when the reader gets to them.
 */
export async function* readJournal(
  unit: string,
  directory: string,
  writer: JournalWriter | undefined,
  options: JournalOptions,
  pace?: Pace,
): AsyncGenerator<readonly JournalEntry[]> {
  const count = counter(pace);
  const { signal, follow } = options;
  await writer?.flush();
  const start = await findStart(unit, directory, options, count);
  // A reader that does not follow must not chase a unit that keeps writing.
  const end = (follow ? undefined : writer?.lastCursor) ?? Number.POSITIVE_INFINITY;
  let left = (follow ? undefined : options.lines) ?? Number.POSITIVE_INFINITY;
  let { place, cursor: last = options.afterCursor } = start;
  let timestamp = 0;
  if (left === 0) return;
  for (;;) {
    // Captured before reading, so that a write or close during the read is not missed.
    const seen = writer?.writes ?? 0;
    const over = !follow || !writer || writer.finished;
    for await (const block of readFrom(unit, directory, place)) {
      await count(block.entries.length);
      if (signal?.aborted) return;
      place = block.place;
      const batch: JournalEntry[] = [];
      for (const entry of block.entries) {
        timestamp = entry.timestamp;
        const before = Math.min(entry.cursor - 1, end);
        if (last === undefined && before > 0 && options.reportsRotated) {
          batch.push(notice(unit, before, timestamp, rotatedText(before)));
        } else if (last !== undefined && before > last) {
          batch.push(notice(unit, before, timestamp, gapText(before - last)));
        }
        if (entry.cursor <= end && isWanted(entry, options)) {
          batch.push(entry);
          left -= 1;
        }
        last = entry.cursor;
        if (last >= end || left === 0) return yield* nonEmpty(batch);
      }
      yield* nonEmpty(batch);
    }
    if (!over) {
      await writer.nextWrite(seen, signal);
      if (signal?.aborted) return;
      continue;
    }
    const newest = Math.min(end, writer?.lastCursor ?? 0);
    if ((last ?? 0) >= newest) return;
    // Rotation has removed the segments that this pass had listed.
    if (writer?.writes !== seen) continue;
    return yield [notice(unit, newest, timestamp, gapText(newest - (last ?? 0)))];
  }
}

function nonEmpty(batch: readonly JournalEntry[]): (readonly JournalEntry[])[] {
  return batch.length > 0 ? [batch] : [];
}

const gapText = (count: number): string =>
  `${count} lines are missing here: the log was rotated before they were read, or is damaged.`;

const rotatedText = (count: number): string =>
  `${count} earlier lines are missing here: log rotation has removed them.`;

/** A notice has the cursor of the last missing entry, so a reader that resumes after it sees it once. */
function notice(unit: string, cursor: number, timestamp: number, message: string): JournalEntry {
  const origin = { source: "supervisor", identifier: "supervisor", pid: process.pid } as const;
  return { cursor, timestamp, unit, ...origin, priority: WARNING, message };
}

/** Finds the oldest wanted entry by scanning backward, so that a tail reads only what it needs. */
async function findStart(
  unit: string,
  directory: string,
  options: JournalOptions,
  count: Count,
): Promise<Start> {
  const { lines, afterCursor, sinceMs } = options;
  if (lines === undefined && afterCursor === undefined && sinceMs === undefined) return {};
  const isBefore = ({ cursor, timestamp }: JournalEntry): boolean =>
    cursor <= (afterCursor ?? 0) || timestamp < (sinceMs ?? Number.NEGATIVE_INFINITY);
  let left = lines ?? Number.POSITIVE_INFINITY;
  let nextCursor = Number.POSITIVE_INFINITY;
  for (const { path, firstCursor } of (await listSegments(directory)).reverse()) {
    const size = nextCursor - firstCursor;
    nextCursor = firstCursor;
    // A closed segment that is wanted as a whole needs no scan.
    const first = size < left && options.priority === undefined && (await firstEntry(unit, path));
    if (first && !isBefore(first)) {
      left -= size;
      continue;
    }
    for await (const { line, end } of readBackward(path)) {
      const turn = count(1);
      if (turn) await turn;
      const entry = decodeEntry(unit, line);
      if (!entry) continue;
      if (left === 0 || isBefore(entry)) {
        return { place: { firstCursor, offset: end }, cursor: entry.cursor };
      }
      if (isWanted(entry, options)) left -= 1;
    }
  }
  return {};
}

function isWanted(entry: JournalEntry, options: JournalOptions): boolean {
  return (
    entry.cursor > (options.afterCursor ?? 0) &&
    entry.timestamp >= (options.sinceMs ?? Number.NEGATIVE_INFINITY) &&
    entry.priority <= (options.priority ?? Number.POSITIVE_INFINITY)
  );
}

async function* readFrom(
  unit: string,
  directory: string,
  place: Place | undefined,
): AsyncGenerator<{ readonly entries: readonly JournalEntry[]; readonly place: Place }> {
  for (const { path, firstCursor } of await listSegments(directory)) {
    if (firstCursor < (place?.firstCursor ?? 0)) continue;
    const from = firstCursor === place?.firstCursor ? place.offset : 0;
    for await (const { text, end } of readBlocks(path, from)) {
      yield { entries: decodeEntries(unit, text), place: { firstCursor, offset: end } };
    }
  }
}
