import type { JournalLine } from "@flotilla/client";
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

/** Returns the lines that a Compose user gets to see. Pass the same `plain` for each batch of a stream. */
export function plainLines(
  lines: readonly JournalLine[],
  plain: PlainLog = new PlainLog(),
): JournalLine[] {
  return lines.map((line) => plain.next(line)).filter((line) => line !== undefined);
}
