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
  lines: AsyncIterable<JournalLine>,
  count: number | undefined,
): AsyncGenerator<JournalLine> {
  const last: JournalLine[] = [];
  for await (const line of lines) {
    if (isRoutine(line)) continue;
    if (count === undefined) yield line;
    else last.push(line);
  }
  yield* last.slice(Math.max(0, last.length - (count ?? 0)));
}
