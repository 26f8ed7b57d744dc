import { ClientError, type JournalLine, type JournalQuery } from "@flotilla/client";
import { PlainLog } from "@flotilla/client/internal/status";

/** The number of additional lines to read for `--tail`, because some are left out. */
export const TAIL_MARGIN = 100;

/** Yields the lines of one container in plain words: all of them, or the last `count`. */
export async function* shownLines(
  batches: AsyncIterable<readonly JournalLine[]>,
  count: number | undefined,
): AsyncGenerator<readonly JournalLine[]> {
  const plain = new PlainLog();
  const all: JournalLine[][] = [];
  for await (const batch of batches) {
    const shown = plainLines(batch, plain);
    if (count === undefined) yield shown;
    else all.push(shown);
  }
  if (count) yield all.flat().slice(-count);
}

/**
 * Returns a query whose `lines` also counts the lines that are left out, so that a follower shows as
 * many as were asked for. `read` reads the container's journal.
 */
export async function withHiddenLines(
  query: JournalQuery,
  read: (query: JournalQuery) => AsyncIterable<readonly JournalLine[]>,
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
