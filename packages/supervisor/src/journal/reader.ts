import type { JournalEntry, JournalOptions } from "../types.js";
import { decodeEntry } from "./entry.js";
import { listSegments, readBackward, readForward, type Segment } from "./segments.js";
import type { JournalWriter } from "./writer.js";

/** A reader's position: a segment, and the byte offset of the first unread line. */
interface Place {
  readonly firstCursor: number;
  readonly offset: number;
}

/** Resolves when a reader may do about `costMs` of work. */
export type Pace = (costMs: number) => Promise<void> | undefined;

/** Entries that a reader gets between two calls of {@link Pace}. Shorter reads never wait. */
export const PACED_ENTRIES = 256;

/** An estimate for decoding them and sending them to a client. */
const PACED_MS = 2;

/** Returns a function to call for each entry. Its result is to be awaited, if there is one. */
function counter(pace: Pace | undefined): () => Promise<void> | undefined {
  let entries = 0;
  return () => (++entries % PACED_ENTRIES === 0 ? pace?.(PACED_MS) : undefined);
}

/**
 * Reads a unit's journal from its files. A follower has no queue: it waits for a write and resumes
 * at its last position, so a slow one costs no memory. If it falls behind rotation it misses
 * entries, which shows as a gap in the cursors.
 */
export async function* readJournal(
  unit: string,
  directory: string,
  writer: JournalWriter | undefined,
  options: JournalOptions,
  pace?: Pace,
): AsyncGenerator<JournalEntry> {
  const count = counter(pace);
  const { signal, afterCursor = 0 } = options;
  await writer?.flush();
  let place = await findStart(unit, directory, options, count);
  let last = afterCursor;
  // A reader that does not follow must not chase a unit that keeps writing.
  const end = (options.follow ? undefined : writer?.lastCursor) ?? Number.POSITIVE_INFINITY;
  let left = (options.follow ? undefined : options.lines) ?? Number.POSITIVE_INFINITY;
  for (;;) {
    // Captured before reading, so that a write or close during the read is not missed.
    const seen = writer?.writes ?? 0;
    const over = !options.follow || !writer || writer.finished;
    for await (const read of readFrom(unit, directory, place)) {
      const turn = count();
      if (turn) await turn;
      if (signal?.aborted || left <= 0 || (read.entry?.cursor ?? 0) > end) return;
      place = read.place;
      if (read.entry && read.entry.cursor > last && isWanted(read.entry, options)) {
        last = read.entry.cursor;
        left -= 1;
        yield read.entry;
      }
    }
    if (over) return;
    await writer.nextWrite(seen, signal);
    if (signal?.aborted) return;
  }
}

/** Finds the oldest wanted entry by scanning backward, so that a tail reads only what it needs. */
async function findStart(
  unit: string,
  directory: string,
  options: JournalOptions,
  count: () => Promise<void> | undefined,
): Promise<Place | undefined> {
  const { lines, afterCursor, sinceMs } = options;
  if (lines === undefined && afterCursor === undefined && sinceMs === undefined) return undefined;
  let left = lines ?? Number.POSITIVE_INFINITY;
  let place: Place | undefined;
  for (const segment of (await listSegments(directory)).reverse()) {
    for await (const { line, start, end } of readBackward(segment.path)) {
      const turn = count();
      if (turn) await turn;
      const entry = decodeEntry(unit, line);
      const wanted =
        left > 0 &&
        (!entry ||
          (entry.cursor > (afterCursor ?? 0) &&
            entry.timestamp >= (sinceMs ?? Number.NEGATIVE_INFINITY)));
      if (!wanted) return place ?? { firstCursor: segment.firstCursor, offset: end };
      if (entry && isWanted(entry, options)) left -= 1;
      place = { firstCursor: segment.firstCursor, offset: start };
    }
  }
  return undefined;
}

function isWanted(entry: JournalEntry, { sinceMs, priority }: JournalOptions): boolean {
  return (
    entry.timestamp >= (sinceMs ?? Number.NEGATIVE_INFINITY) &&
    entry.priority <= (priority ?? Number.POSITIVE_INFINITY)
  );
}

async function* readFrom(
  unit: string,
  directory: string,
  place: Place | undefined,
): AsyncGenerator<{ readonly entry: JournalEntry | undefined; readonly place: Place }> {
  for (const segment of segmentsFrom(await listSegments(directory), place)) {
    const offset = segment.firstCursor === place?.firstCursor ? place.offset : 0;
    for await (const { line, end } of readForward(segment.path, offset)) {
      yield {
        entry: decodeEntry(unit, line),
        place: { firstCursor: segment.firstCursor, offset: end },
      };
    }
  }
}

function segmentsFrom(segments: readonly Segment[], place: Place | undefined): readonly Segment[] {
  return place ? segments.filter(({ firstCursor }) => firstCursor >= place.firstCursor) : segments;
}
