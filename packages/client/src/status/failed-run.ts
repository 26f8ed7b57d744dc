import type { JournalLine } from "../api/units.js";

type Events = readonly JournalLine["event"][];
const START: Events = ["starting"];
const RESTART: Events = ["restarting"];
const STOP: Events = ["stopping", "stopped"];
const FAILURE: Events = ["start-failed", "failed", "unhealthy"];
const END: Events = ["completed", "terminated", "crashed", ...STOP, ...FAILURE];

/**
 * Selects the run that failed from a unit's journal. Earlier runs may be of another version, and would
 * mislead. `replaced` says that the unit has been given another file since.
 */
export function failedRun<Line extends Pick<JournalLine, "event">>(
  lines: readonly Line[],
  { replaced }: { readonly replaced: boolean },
): readonly Line[] {
  const last = (events: Events, before = lines.length): number =>
    lines.findLastIndex(({ event }, at) => at < before && events.includes(event));
  const end = replaced ? last(END) + 1 || lines.length : lines.length;
  const start = last(START, end);
  if (start === -1) return lines.slice(0, end);
  // A restart may have begun since the failure. Then the run before it has the cause.
  const isRestart = last(RESTART, start) > last(START, start);
  const hasFailed = last(FAILURE, end) > start;
  return lines.slice(isRestart && !hasFailed ? Math.max(0, last(START, start)) : start, end);
}
