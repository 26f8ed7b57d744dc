import type { ClusterView } from "../../state/cluster-view.js";
import { launchOf } from "../../state/launch.js";
import type { TimerRecord } from "../../state/records.js";
import type { TimerPast } from "./next-elapse.js";

/** What has happened so far of a timer that starts this unit. */
export function pastOf(timer: TimerRecord, starts: string, view: ClusterView): TimerPast {
  const { activatedAt, elapsedAt } = timer;
  return { activatedAt, elapsedAt, endedAt: endOf(starts, elapsedAt, view) };
}

/**
 * When the run of a unit was over that is asked for now, however it ended. One that is not to run any more
 * counts from when it was started.
 */
function endOf(unit: string, startedAt: number | undefined, view: ClusterView): number | undefined {
  const launch = launchOf(view, unit);
  if (launch === undefined) return startedAt;
  const finished = view.finished.get(unit)?.value;
  if (finished?.launch === launch) return finished.at;
  const states = [...(view.states.get(unit)?.values() ?? [])].map(({ value }) => value);
  const isOver = states.length > 0 && states.every(({ ended }) => ended === launch);
  return isOver ? Math.max(...states.map(({ changedAt }) => changedAt)) : undefined;
}
