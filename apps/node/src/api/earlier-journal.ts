import type { JournalLine } from "@flotilla/client";
import { departuresOf } from "../state/placement/departures.js";
import type { ClusterView } from "../state/view/cluster-view.js";

/** A merged journal is cut to its last lines in memory. Above this count, each machine's share is returned. */
const BUFFERED_LINES_MAX = 10_000;

/** Returns the live machines, other than `current`, that had the unit earlier and may have its journal. */
export function earlierMachines(
  view: ClusterView,
  unit: string,
  current: readonly string[],
): string[] {
  const left = new Set(departuresOf(view, unit).map(({ machine }) => machine));
  return [...left].filter((machine) => view.machines.has(machine) && !current.includes(machine));
}

/** Yields the last `count` lines, or all lines if `count` is undefined. */
export async function* lastLines(
  batches: AsyncIterable<readonly JournalLine[]>,
  count: number | undefined,
): AsyncGenerator<readonly JournalLine[]> {
  if (count === undefined || count > BUFFERED_LINES_MAX) return yield* batches;
  let kept: readonly JournalLine[] = [];
  for await (const batch of batches) {
    const all = kept.concat(batch);
    kept = all.slice(Math.max(0, all.length - count));
  }
  yield kept;
}
