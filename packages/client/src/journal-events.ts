import type { JournalEvent, JournalLine } from "./api/units.js";

/** systemd's wording, which Flotilla's supervisor shares. The first match counts. */
const EVENTS: readonly (readonly [RegExp, JournalEvent])[] = [
  [/^Starting /, "starting"],
  [/^(Started|Finished) /, "started"],
  [/^Stopping (?!timed out)/, "stopping"],
  [/^Stopped /, "stopped"],
  [/^Main process exited, code=exited, status=0\//, "completed"],
  [/^Main process exited, .*TERM$/, "terminated"],
  [/^Main process exited/, "crashed"],
  [/^(Scheduled|Queued) restart/, "restarting"],
  [/^Failed (at|to)|^No start job|^Dependency failed/, "start-failed"],
  [/^Failed/, "failed"],
  [/^Unhealthy/, "unhealthy"],
  [/^pulling \S+: \d+%$/, "progress"],
  [
    /lines are missing here: |^\d+ journal entries were lost|^Suppressed \d+|^The line above /,
    "gap",
  ],
];

/** Adds `event` to a supervisor's line that lacks it. flotillad calls this for each line that it sends. */
export function withJournalEvent(line: JournalLine): JournalLine {
  if (line.source !== "supervisor" || line.event !== undefined) return line;
  const event = EVENTS.find(([pattern]) => pattern.test(line.message))?.[1];
  return event === undefined ? line : { ...line, event };
}
