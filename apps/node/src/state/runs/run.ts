// The one answer to "does this unit run, and why not?".

import type { UnitRun } from "@flotilla/client";
import type { Records, StateRecord } from "../records.js";
import { fileOn } from "../rollouts/file-on.js";
import type { ClusterView } from "../view/cluster-view.js";
import { launchOf } from "./launch.js";
import { appliesTo, type Run, recordedRunOf } from "./run-record.js";

export type { UnitRun };

/**
 * Returns a unit's current run. A global unit has that of its worst machine, unless `machine` selects
 * one. A recorded result comes before the machines' states, because it outlives them.
 */
export function runOf(view: ClusterView, unit: string, machine?: string): UnitRun {
  const desired = view.desired.get(unit)?.value;
  const hash = view.units.get(unit)?.value.hash;
  if (hash === undefined || view.isUnreadable("desired", unit)) return { type: "unknown" };
  const file = (machine && fileOn(view, unit, machine)?.hash) || hash;
  const launch = launchOf(view, unit, file);
  if (desired === undefined) return { type: "created" };
  if (launch === undefined) return notLaunched(desired, statesOf(view, unit, machine));
  if (view.isUnreadable("finished", unit)) return { type: "unknown" };

  const run = recordedRunOf(view, unit, file);
  const recorded = run && appliesTo(run, file) ? recordedResult(run, launch) : undefined;
  return recorded ?? reported(statesOf(view, unit, machine), launch);
}

/** Tells whether a job had completed before an update gave it the file with which it has failed. */
export function hasEarlierResult(view: ClusterView, unit: string): boolean {
  return (
    recordedRunOf(view, unit)?.hasEarlierResult === true && runOf(view, unit).type === "failed"
  );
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
  const isStopped = view.desired.get(unit)?.value.state === "loaded";
  const run = isStopped ? recordedRunOf(view, unit) : undefined;
  return run?.outcome !== undefined && (run.once || run.outcome.as !== "job");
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

function recordedResult(
  { outcome, machine = "", inputs }: Run,
  launch: string,
): UnitRun | undefined {
  if (outcome === undefined) return undefined;
  const { result, as = "command", endedAt: at = 0 } = outcome;
  if (result !== "succeeded") {
    const isInterrupted = result === "interrupted";
    return { type: "failed", launch, repeats: "never", ...(isInterrupted && { isInterrupted }) };
  }
  if (as !== "job") return { type: "succeeded", launch, as };
  return { type: "succeeded", launch, as, machine, at, ...(inputs && { inputs }) };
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
