// Reads the one record of a unit's run.

import type { PastRun, Progress, Run } from "../kinds/runs.js";
import type { ClusterView } from "../view/cluster-view.js";
import { decodeRun, startOf } from "./stored-run.js";

export type { PastRun, Run, RunCause } from "../kinds/runs.js";

/**
 * Returns the record of a unit's latest run, or undefined if it was never launched. Its progress may be
 * that of an earlier file. A worker can read those of its own units. Pass `hash` if a machine has another file.
 */
export function recordedRunOf(
  view: ClusterView,
  unit: string,
  hash: string | undefined = view.units.get(unit)?.value.hash,
): Run | undefined {
  const desired = view.desired.get(unit)?.value;
  return decodeRun({ desired, finished: view.finished.get(unit)?.value, hash });
}

/** Returns a unit's latest run, as its history shows it. One without an outcome is waiting or in progress. */
export function currentRunOf(view: ClusterView, unit: string): PastRun | undefined {
  const run = recordedRunOf(view, unit);
  if (run === undefined) return undefined;

  const { id, cause, once, requestedAt, timer } = run;
  const request = { id, cause, once, ...(requestedAt && { requestedAt }), ...(timer && { timer }) };
  const isLaunched = view.desired.get(unit)?.value.state === "launched";
  if (isLaunched && !appliesTo(run, view.units.get(unit)?.value.hash)) return request;

  const stopped = isLaunched ? undefined : ({ result: "stopped" } as const);
  const outcome = run.outcome ?? stopped;
  return { ...request, ...startOf(run), ...(outcome && { outcome }) };
}

/** Tells whether a run's progress counts for a file. A new file starts a unit again, unless it runs once. */
export function appliesTo(run: Run, hash: string | undefined): boolean {
  return run.once || run.hash === hash;
}

/** Returns a unit's latest run, and the earlier ones if it is a job, newest first. Only managers have those. */
export function runsOf(view: ClusterView, unit: string): readonly PastRun[] {
  const current = currentRunOf(view, unit);
  const past = view.records.pastRuns.get(unit)?.value.runs ?? [];
  if (current === undefined) return past;
  const isKept = current.outcome !== undefined && past.some((run) => isSameAttempt(run, current));
  return isKept ? past : [current, ...past];
}

/** Tells whether a kept run is the current one. A new file or `flotilla restart` repeats a run under its ID. */
export function isSameAttempt(kept: PastRun, current: PastRun): boolean {
  if (kept.id !== current.id) return false;
  if (kept.startedAt && current.startedAt) return kept.startedAt === current.startedAt;
  return kept.outcome?.endedAt === current.outcome?.endedAt;
}

/** Returns a run whose progress is replaced. */
export function withProgress(run: Run, progress: Progress): Run {
  const { id, cause, once, requestedAt, timer, inputs } = run;
  const optional = { ...(requestedAt && { requestedAt }), ...(timer && { timer }) };
  return { id, cause, once, ...optional, ...(inputs && { inputs }), ...progress };
}
