import { ClientError, type JournalLine, type JournalQuery } from "@flotilla/client";
import { PlainLog } from "@flotilla/client/internal/status";

/** The number of additional lines to read for `--tail`, because some are left out. */
export const TAIL_MARGIN = 100;

/** The most memory for a container's last lines, in bytes. Beyond it, they are read twice. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;
/** The memory that a line takes besides its message. */
const LINE_BYTES = 300;

type Batches = AsyncIterable<readonly JournalLine[]>;

/**
 * Yields the lines of one container in plain words: all of them, or the last `count`. `read` reads the
 * journal, with {@link TAIL_MARGIN} more lines than `count`. It may be called twice.
 */
export async function* shownLines(
  read: () => Batches,
  count: number | undefined,
): AsyncGenerator<readonly JournalLine[]> {
  if (count === undefined) return yield* inPlainWords(read());

  // Only the total tells which line comes first.
  const kept: JournalLine[][] = [];
  let total = 0;
  let bytes = 0;
  for await (const batch of inPlainWords(read())) {
    total += batch.length;
    for (const { message } of batch) bytes += LINE_BYTES + message.length;
    if (bytes <= KEPT_BYTES_MAX) kept.push(batch);
  }
  yield* withoutFirst(total - count, bytes <= KEPT_BYTES_MAX ? kept : inPlainWords(read()));
}

async function* inPlainWords(batches: Batches): AsyncGenerator<JournalLine[]> {
  const plain = new PlainLog();
  for await (const batch of batches) yield plainLines(batch, plain);
}

async function* withoutFirst(
  count: number,
  batches: Batches | readonly JournalLine[][],
): AsyncGenerator<readonly JournalLine[]> {
  let left = count;
  for await (const batch of batches) {
    if (left < batch.length) yield left > 0 ? batch.slice(left) : batch;
    left -= batch.length;
  }
}

/**
 * Returns a query whose `lines` also counts the lines that are left out, so that a follower shows as
 * many as were asked for. `read` reads the container's journal.
 */
export async function withHiddenLines(
  query: JournalQuery,
  read: (query: JournalQuery) => Batches,
): Promise<JournalQuery> {
  const { lines } = query;
  if (!lines) return query;

  const plain = new PlainLog();
  const shownPositions: number[] = [];
  let total = 0;
  try {
    for await (const batch of read({ ...query, follow: false, lines: lines + TAIL_MARGIN })) {
      for (const line of batch) {
        if (plain.next(line) !== undefined) shownPositions.push(total);
        total += 1;
      }
    }
  } catch (error) {
    // The follower waits for a container's machine, and reports any other error.
    if (!ClientError.is(error)) throw error;
    return query;
  }

  const first = shownPositions.at(-lines) ?? 0;
  return { ...query, lines: Math.max(lines, total - first) };
}

/** Returns the lines that a Compose user gets to see. Pass the same `plain` for each batch of a stream. */
export function plainLines(
  lines: readonly JournalLine[],
  plain: PlainLog = new PlainLog(),
): JournalLine[] {
  return lines.map((line) => plain.next(line)).filter((line) => line !== undefined);
}
