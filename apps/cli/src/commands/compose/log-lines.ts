import type { JournalLine } from "@flotilla/client";

const ROUTINE =
  /^(Starting|Started|Stopping|Stopped|Finished) Compose |^Main process exited, code=exited, status=0\/|^pulling \S+: \d+%$/;

/** The number of additional lines to read for `--tail`, because some are left out. */
export const TAIL_MARGIN = 100;

/** Tells whether the supervisor only reports a normal start or stop. Docker's logs have no such line. */
export function isRoutine({ source, message }: JournalLine): boolean {
  return source === "supervisor" && ROUTINE.test(message);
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
