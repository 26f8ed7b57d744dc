// The one answer to "does this unit run, and why not?". Only this file knows which record has a result.

import type { UnitRun } from "@flotilla/client";
import type { RunReport } from "../kinds/runs.js";
import type { Records, StateRecord } from "../records.js";
import { fileOn } from "../rollouts/file-on.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isSameRun, launchOf, runOfLaunch, timedRunOf } from "./launch.js";

export type { UnitRun };

/**
 * Returns a unit's current run. A global unit has that of its worst machine, unless `machine` selects
 * one. A recorded result comes before the machines' states, because it outlives them.
 */
export function runOf(view: ClusterView, unit: string, machine?: string): UnitRun {
  const desired = view.desired.get(unit)?.value;
  const hash = view.units.get(unit)?.value.hash;
  if (hash === undefined || view.isUnreadable("desired", unit)) return { type: "unknown" };
  const launch = launchOf(view, unit, machine ? fileOn(view, unit, machine)?.hash : hash);
  if (desired === undefined) return { type: "created" };
  if (launch === undefined) return notLaunched(desired, statesOf(view, unit, machine));
  const finished = view.finished.get(unit)?.value;
  if (finished?.launch === launch) {
    const { machine, at, inputs } = finished;
    return { type: "succeeded", launch, as: "job", machine, at, ...(inputs && { inputs }) };
  }
  if (view.isUnreadable("finished", unit)) return { type: "unknown" };
  const isTimed = timedRunOf(view, unit) !== undefined;
  return recordedExit(desired, launch, isTimed) ?? reported(statesOf(view, unit, machine), launch);
}

/** Tells whether a job had completed before an update gave it the file with which it has failed. */
export function hasEarlierResult(view: ClusterView, unit: string): boolean {
  const earlier = view.finished.get(unit)?.value.launch;
  const run = runOf(view, unit);
  return earlier !== undefined && run.type === "failed" && isSameRun(earlier, run.launch);
}

/** Returns the last start or exit that the cluster has recorded for a unit. It may be of an earlier launch. */
export function recordedRunOf(view: ClusterView, unit: string): RunReport | undefined {
  return view.desired.get(unit)?.value.lastRun;
}

/** Tells whether a machine has started a unit since it was last asked to start, with whichever file. */
export function hasBegun(view: ClusterView, unit: string, launch: string): boolean {
  const recorded = recordedRunOf(view, unit);
  return recorded !== undefined && isSameRun(recorded.launch, launch);
}

/** Tells whether a run is that of a batch job that has done its work. Only a request with `again` repeats it. */
export function isCompletedJob(run: UnitRun): run is Extract<UnitRun, { as: "job" }> {
  return run.type === "succeeded" && run.as === "job";
}

/**
 * Tells whether a run has given up its place. The scheduler leaves such a unit where it is, and counts
 * none of its rules, so no operation may wait for it to leave its machine. Only a job that its group needs is placed again.
 */
export function holdsNothing(run: UnitRun): boolean {
  return run.type === "succeeded" && (run.as === "job" || run.as === "container");
}

/**
 * Tells whether the cluster has recorded the end of a run, so that no reboot, move or failover repeats it.
 * Besides the runs of {@link holdsNothing}, these are failed containers, one-offs and containers in pods.
 * Those keep a machine for their files and logs, but must be in the way of no other unit or operation.
 */
export function staysFinished(run: UnitRun): boolean {
  return run.type === "succeeded" ? run.as !== "local" : isClosed(run);
}

/** Tells whether a unit was asked to stop after its container had exited. */
export function isStoppedAfterExit(view: ClusterView, unit: string): boolean {
  const { state, run, exited, lastRun } = view.desired.get(unit)?.value ?? {};
  if (state !== "loaded") return false;

  const endedLaunches = [exited, lastRun?.exit && lastRun.launch];
  return endedLaunches.some((launch) => launch !== undefined && runOfLaunch(launch) === run);
}

/** Tells whether a run is over on every machine that it may move to, and is no completed job. */
export function isClosed(run: UnitRun): boolean {
  if (run.type === "succeeded") return run.as === "container";
  return run.type === "failed" && run.repeats === "never";
}

/** Tells whether a container has exited by itself, and stays stopped until a command starts it. */
export function isFinished(run: UnitRun): boolean {
  return hasEnded(run) && (run.type !== "stopped" || run.by === "machine");
}

/** Tells whether a run is over, whatever its outcome. */
export function hasEnded({ type }: UnitRun): boolean {
  return type === "stopped" || type === "succeeded" || type === "failed";
}

/** Tells whether a request to start a unit that is launched already begins another run. */
export function startsAgain(run: UnitRun, repeatsCompleted = false): boolean {
  switch (run.type) {
    case "failed":
      return true;
    case "stopped":
      return run.by === "machine";
    case "succeeded":
      return repeatsCompleted || run.as === "container" || run.as === "command";
    case "unknown":
    case "created":
    case "waiting":
    case "running":
      return false;
  }
}

function notLaunched({ run, updateStop }: Records["desired"], states: StateRecord[]): UnitRun {
  // Records of the first release name no runs.
  if (run === undefined && !states.some(({ launched }) => launched)) return { type: "created" };
  const by = updateStop?.run === (run ?? "") ? "update" : "request";
  return { type: "stopped", by, isConfirmed: !states.some(isUp) };
}

function recordedExit(
  { exited, lastRun }: Records["desired"],
  launch: string,
  isTimed: boolean,
): UnitRun | undefined {
  if (exited === launch) return { type: "succeeded", launch, as: "container" };
  if (lastRun?.exit === undefined) return undefined;
  if (isTimed ? !isSameRun(lastRun.launch, launch) : lastRun.launch !== launch) return undefined;
  if (lastRun.exit.failed) return { type: "failed", launch, repeats: "never" };
  return { type: "succeeded", launch, as: isTimed ? "container" : "command" };
}

function reported(states: StateRecord[], launch: string): UnitRun {
  const ended = states.filter((state) => state.ended === launch);
  const down = ended.filter(({ done }) => done !== true);
  const failed = down.filter(({ active, notStarted }) => active === "failed" || notStarted);
  if (failed.length > 0) {
    const isRetried = failed.every(({ gaveUp, unprepared }) => gaveUp || unprepared);
    return { type: "failed", launch, repeats: isRetried ? "soon" : "if-moved" };
  }
  if (down.length > 0) return { type: "stopped", by: "machine", isConfirmed: true };
  const isRunning = (state: StateRecord): boolean =>
    state.launched && launch.startsWith(state.hash) && isUp(state);
  if (states.some(isRunning)) return { type: "running", launch };
  const isDone = ended.length > 0 && ended.length === states.length;
  return isDone ? { type: "succeeded", launch, as: "local" } : { type: "waiting", launch };
}

function statesOf(view: ClusterView, unit: string, machine: string | undefined): StateRecord[] {
  const all = [...(view.states.get(unit) ?? [])];
  return all.flatMap(([id, { value }]) => (id === (machine ?? id) ? value : []));
}

/** Tells whether a unit runs on a machine, or is starting or stopping there. */
export function isUp({ active }: StateRecord): boolean {
  return active !== "inactive" && active !== "failed";
}
