import { isOneOf } from "@flotilla/internal";
import { modelOf } from "../../state/placement/ties.js";
import type { TimerRecord } from "../../state/records.js";
import { launchOf } from "../../state/runs/launch.js";
import { isClosed, isCompletedJob, runOf } from "../../state/runs/run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { nextOf, type TimerPast } from "./next-elapse.js";

/** Returns when a cluster-wide timer elapses next, or undefined if it is stopped or has no such time. */
export function nextElapseOf(
  name: string,
  view: ClusterView,
  models: UnitModels,
  now: number,
): number | undefined {
  const record = view.timers.get(name)?.value;
  const timer = modelOf(name, view, models)?.timer;
  if (timer === undefined || record === undefined) return undefined;
  if (record.launch !== launchOf(view, name)) return undefined;
  return nextOf(name, timer, pastOf(record, timer.unit, view), now);
}

/** Returns the past events of a timer that starts the unit `starts`. */
export function pastOf(timer: TimerRecord, starts: string, view: ClusterView): TimerPast {
  const { activatedAt, elapsedAt, job } = timer;
  const { state, run = "" } = view.desired.get(starts)?.value ?? {};
  const recorded = job?.run === run ? job.endedAt : undefined;
  const begunAt = job?.startedAt ?? elapsedAt;
  // A unit that was stopped has no end, so it counts from its start.
  const endedAt = recorded ?? (state === "launched" ? endOf(starts, begunAt, view) : begunAt);
  const past = { activatedAt, elapsedAt, startedAt: job?.startedAt, endedAt };
  return { ...past, ...runBegunAfter(begunAt ?? activatedAt, starts, view) };
}

/** A restart or a dependency begins a run without a launch, so only its machine's state shows it. */
function runBegunAfter(time: number, unit: string, view: ClusterView): Partial<TimerPast> {
  const states = [...(view.states.get(unit)?.values() ?? [])].map(({ value }) => value);
  const later = states.filter(({ startedAt = 0 }) => startedAt > time);
  if (later.length === 0) return {};
  const isOver = later.every(({ active }) => isOneOf(active, ["inactive", "failed"]));
  return {
    startedAt: Math.max(...later.map(({ startedAt = 0 }) => startedAt)),
    endedAt: isOver ? Math.max(...later.map(({ changedAt }) => changedAt)) : undefined,
  };
}

/** Returns when a unit's current launch ended, whatever the outcome. Undefined until it has. */
export function endOf(
  unit: string,
  begunAt: number | undefined,
  view: ClusterView,
): number | undefined {
  const run = runOf(view, unit);
  if (isCompletedJob(run)) return run.at;
  const launch = launchOf(view, unit);
  const states = [...(view.states.get(unit)?.values() ?? [])].map(({ value }) => value);
  const isOver = states.length > 0 && states.every(({ ended }) => ended && ended === launch);
  if (isOver) return Math.max(...states.map(({ changedAt }) => changedAt));
  return isClosed(run) ? begunAt : undefined;
}
