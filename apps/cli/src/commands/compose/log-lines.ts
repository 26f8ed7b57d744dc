import type { JournalLine } from "@flotilla/client";

const ROUTINE: readonly JournalLine["event"][] = [
  "starting",
  "started",
  "stopping",
  "stopped",
  "completed",
  "progress",
];

/** The number of additional lines to read for `--tail`, because some are left out. */
export const TAIL_MARGIN = 100;

/** Tells whether the supervisor only reports a normal start or stop. Docker's logs have no such line. */
export function isRoutine({ event }: JournalLine): boolean {
  return ROUTINE.includes(event);
}

/** Yields the lines of one container that are not routine: all of them, or the last `count`. */
export async function* shownLines(
  batches: AsyncIterable<readonly JournalLine[]>,
  count: number | undefined,
): AsyncGenerator<readonly JournalLine[]> {
  const all: JournalLine[][] = [];
  for await (const batch of batches) {
    const shown = batch.filter((line) => !isRoutine(line));
    if (count === undefined) yield shown;
    else all.push(shown);
  }
  if (count) yield all.flat().slice(-count);
}
