// The reader of runs. A run is stored in the fields that 0.7.0 reads and writes too, so that an update
// or its rollback repeats no job.

import type { Run } from "../kinds/runs.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { launchOf, runOfLaunch, timedRunOf } from "./launch.js";

export type { Run, RunCause } from "../kinds/runs.js";

/**
 * Returns a unit's latest run, or undefined if it was never launched. A worker can read those of its
 * own units. A run without an outcome is waiting or in progress.
 */
export function currentRunOf(view: ClusterView, unit: string): Run | undefined {
  const desired = view.desired.get(unit)?.value;
  // Records of the first release name no runs.
  if (desired === undefined || (desired.run === undefined && desired.state !== "launched")) {
    return undefined;
  }

  const id = desired.run ?? "";
  const origin = desired.origin?.run === id ? desired.origin : undefined;
  const timed = desired.timed?.run === id ? desired.timed : undefined;
  return {
    id,
    cause: origin?.cause ?? (timed?.timer === undefined ? "unknown" : "timer"),
    once: timed !== undefined,
    ...(origin && { requestedAt: origin.at }),
    ...(timed?.timer !== undefined && { timer: timed.timer }),
    ...progressOf(view, unit, desired),
  };
}

/** Returns a unit's latest run, and the earlier ones if it is a job, newest first. Only managers have those. */
export function runsOf(view: ClusterView, unit: string): readonly Run[] {
  const current = currentRunOf(view, unit);
  const past = view.records.pastRuns.get(unit)?.value.runs ?? [];
  if (current === undefined) return past;
  const isKept = current.outcome !== undefined && past.some((run) => isSameAttempt(run, current));
  return isKept ? past : [current, ...past];
}

/** Tells whether a kept run is the current one. A new file or `flotilla restart` repeats a run under its ID. */
export function isSameAttempt(kept: Run, current: Run): boolean {
  if (kept.id !== current.id) return false;
  if (kept.startedAt && current.startedAt) return kept.startedAt === current.startedAt;
  return kept.outcome?.endedAt === current.outcome?.endedAt;
}

/** Returns the machine and the time of a run's start, as far as a record has them. */
export function startOf(
  record: Pick<Run, "machine" | "startedAt"> | undefined,
): Pick<Run, "machine" | "startedAt"> {
  const { machine, startedAt } = record ?? {};
  return { ...(machine && { machine }), ...(startedAt && { startedAt }) };
}

function progressOf(
  view: ClusterView,
  unit: string,
  { state, run, lastRun, exited }: Records["desired"],
): Pick<Run, "machine" | "startedAt" | "outcome"> {
  // A new file starts a launched unit again, so the results of its earlier files no longer count.
  const started = lastRun && runOfLaunch(lastRun.launch) === run ? lastRun.launch : undefined;
  const current = timedRunOf(view, unit) ? undefined : (launchOf(view, unit) ?? started);
  const isOwn = (launch: string | undefined): boolean =>
    launch !== undefined && runOfLaunch(launch) === run && launch === (current ?? launch);
  const report = isOwn(lastRun?.launch) ? lastRun : undefined;
  const finished = view.finished.get(unit)?.value;

  if (finished && isOwn(finished.launch)) {
    const outcome = { result: "succeeded", exitCode: 0, endedAt: finished.at } as const;
    return { ...startOf(finished), outcome };
  }
  const start = startOf(report);
  if (report?.exit) {
    const { code, failed, interrupted, at } = report.exit;
    const result = interrupted ? "interrupted" : failed ? "failed" : "succeeded";
    return { ...start, outcome: { result, exitCode: code, ...(at && { endedAt: at }) } };
  }
  if (isOwn(exited)) return { ...start, outcome: { result: "succeeded", exitCode: 0 } };
  return state === "launched" ? start : { ...start, outcome: { result: "stopped" } };
}
