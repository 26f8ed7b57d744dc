// The codec of runs. A run is stored in the fields and keys that 0.7.0 reads and writes, so that an
// update or its rollback repeats no job. No other file knows them.

import type { Outcome, Progress, Run, RunReport, StoredRunFields } from "../kinds/runs.js";
import type { Records } from "../records.js";

type DesiredRecord = Records["desired"] & StoredRunFields;

/** The records that hold a unit's run. */
export interface StoredRun {
  readonly desired: Records["desired"] | undefined;
  readonly finished: Records["finished"] | undefined;
  /** The hash of the unit's file. A job is complete only for the file that it ran with. */
  readonly hash: string | undefined;
}

/** Returns a unit's latest run, or undefined if it was never launched. */
export function decodeRun(stored: StoredRun): Run | undefined {
  const desired: DesiredRecord | undefined = stored.desired;
  if (desired === undefined || !hasRun(desired, stored.finished)) return undefined;

  const request = decodeRequest(desired);
  const run = { ...request, ...decodeProgress(desired, request) };
  const { finished } = stored;
  const completedWith = hashIn(finished?.launch, run.id);
  if (finished === undefined || completedWith === undefined) return run;

  const file = desired.state === "launched" ? stored.hash : (run.hash ?? completedWith);
  if (completedWith !== file) return { ...run, hasEarlierResult: true };

  const { jobs } = run.hash === file ? run : {};
  const inputs = (request.inputs ?? finished.inputs) && { ...request.inputs, ...finished.inputs };
  return {
    ...request,
    hash: file,
    ...startOf(finished),
    outcome: { result: "succeeded", exitCode: 0, endedAt: finished.at, as: "job" },
    ...(jobs && { jobs }),
    ...(inputs && { inputs }),
  };
}

/** Returns the mark of a launched run that happens once. It is cheaper than {@link decodeRun}. */
export function decodeOnce(desired: DesiredRecord | undefined): Pick<Run, "timer"> | undefined {
  const { state, run = "", timed } = desired ?? {};
  return state === "launched" && timed?.run === run ? timed : undefined;
}

/**
 * Returns a desired record with this run. A completed job also needs {@link encodeCompletion}. The writer
 * of a new run passes the `hash` of the unit's file.
 */
export function encodeRun(desired: DesiredRecord, run: Run, hash?: string): Records["desired"] {
  const { origin: _origin, timed: _timed, exited: _exited, lastRun: known, ...rest } = desired;
  const { id, cause, requestedAt, once, timer, outcome } = run;
  const files = run.inputs?.files;
  const hasOrigin = requestedAt !== undefined || files !== undefined;
  const origin = {
    run: id,
    cause,
    ...(requestedAt && { at: requestedAt }),
    ...(files && { files }),
  };

  // A timer's run outlasts its file, whereas a completion does not.
  const { outcome: _outcome, ...start } = run;
  const report = reportOf(outcome?.as === "job" && !once ? start : run);
  const placeholder = hash === undefined ? known : placeholderOf(run, hash);
  const lastRun = report ?? (hashIn(placeholder?.launch, id) ? placeholder : undefined);
  const hasExited = outcome?.as === "container" || (once && outcome?.result === "succeeded");

  const record: DesiredRecord = {
    ...rest,
    ...(id && { run: id }),
    ...(hasOrigin && { origin }),
    ...(once && { timed: { run: id, ...(timer !== undefined && { timer }) } }),
    ...(lastRun && { lastRun }),
    ...(lastRun && hasExited && { exited: lastRun.launch }),
  };
  return record;
}

/** Returns the second record of a job that has completed, or undefined for any other run. */
export function encodeCompletion(run: Run): Records["finished"] | undefined {
  const { id, hash, machine = "", startedAt, outcome, inputs } = run;
  if (hash === undefined || outcome?.as !== "job") return undefined;
  return {
    launch: launchFrom(hash, id),
    machine,
    at: outcome.endedAt ?? 0,
    ...(startedAt && { startedAt }),
    ...(inputs && { inputs }),
  };
}

/** Returns the progress that a machine reports. */
export function progressIn(report: RunReport): Progress {
  const { launch, endsWithMachine, exit, jobs } = report;
  return {
    hash: launch.split("/", 1)[0] ?? "",
    ...startOf(report),
    ...(endsWithMachine && { endsWithMachine }),
    ...(exit && { outcome: outcomeOf(exit) }),
    ...(jobs && { jobs }),
  };
}

/** Returns a run as a machine would report it, or undefined if it has not started. */
export function reportOf(run: Run): RunReport | undefined {
  const { id, hash, endsWithMachine, outcome, jobs } = run;
  if (hash === undefined) return undefined;
  return {
    launch: launchFrom(hash, id),
    ...startOf(run),
    ...(endsWithMachine && { endsWithMachine }),
    ...(outcome && { exit: exitOf(outcome) }),
    ...(jobs && { jobs }),
  };
}

/** Returns the machine and the time of a run's start, as far as a record has them. */
export function startOf(
  record: Pick<Run, "machine" | "startedAt"> | undefined,
): Pick<Run, "machine" | "startedAt"> {
  const { machine, startedAt } = record ?? {};
  return { ...(machine && { machine }), ...(startedAt && { startedAt }) };
}

/** Records of the first release name no runs. Only their state or a result shows that they have one. */
function hasRun(desired: DesiredRecord, finished: StoredRun["finished"]): boolean {
  if (desired.run !== undefined || desired.state === "launched") return true;
  const launches = [desired.lastRun?.launch, desired.exited, finished?.launch];
  return launches.some((launch) => hashIn(launch, "") !== undefined);
}

/** A manager of 0.7.0 leaves the fields of an earlier run in place, so each one names its run. */
function decodeRequest({ run: id = "", ...fields }: DesiredRecord): Run {
  const origin = fields.origin?.run === id ? fields.origin : undefined;
  const timed = fields.timed?.run === id ? fields.timed : undefined;
  const isDirect = fields.lastRun?.skipsWaits && hashIn(fields.lastRun.launch, id) !== undefined;
  const implied = timed?.timer !== undefined ? "timer" : isDirect ? "direct" : "unknown";
  return {
    id,
    cause: origin?.cause ?? implied,
    once: timed !== undefined,
    ...(origin?.at !== undefined && { requestedAt: origin.at }),
    ...(timed?.timer !== undefined && { timer: timed.timer }),
    ...(origin?.files !== undefined && { inputs: { files: origin.files } }),
  };
}

function decodeProgress({ lastRun, exited }: DesiredRecord, { id, once }: Run): Progress {
  const isPlaceholder = lastRun?.isPlaceholder || lastRun?.skipsWaits;
  const isReport = lastRun && !isPlaceholder && hashIn(lastRun.launch, id) !== undefined;
  const reported = isReport ? progressIn(lastRun) : {};
  const success = reported.outcome?.result === "succeeded" ? reported.outcome : undefined;

  const hash = hashIn(exited, id) ?? (once && success ? reported.hash : undefined);
  if (hash === undefined) return reported;
  const { endsWithMachine: _ends, ...start } = reported.hash === hash ? reported : {};
  return {
    ...start,
    hash,
    outcome: { result: "succeeded", exitCode: 0, ...success, as: "container" },
  };
}

/** An agent of 0.7.0 knows no causes. It shortens its wait for dependencies if a run seems to have begun. */
function placeholderOf({ id, cause }: Run, hash: string): StoredRunFields["lastRun"] {
  const placeholder = { launch: launchFrom(hash, id), isPlaceholder: true };
  if (cause === "direct") return { ...placeholder, skipsWaits: true };
  return cause === "resume" ? placeholder : undefined;
}

function outcomeOf({ code, failed, interrupted, at }: NonNullable<RunReport["exit"]>): Outcome {
  const result = interrupted ? "interrupted" : failed ? "failed" : "succeeded";
  return { result, exitCode: code, ...(at && { endedAt: at }) };
}

function exitOf({ result, exitCode = 0, endedAt }: Outcome): NonNullable<RunReport["exit"]> {
  return {
    code: exitCode,
    failed: result !== "succeeded",
    ...(endedAt && { at: endedAt }),
    ...(result === "interrupted" && { interrupted: true }),
  };
}

function launchFrom(hash: string, id: string): string {
  return id === "" ? hash : `${hash}/${id}`;
}

/** Returns the hash of a launch's file, if the launch is of the run `id`. */
function hashIn(launch: string | undefined, id: string): string | undefined {
  const hash = launch?.split("/", 1)[0];
  return hash !== undefined && launch === launchFrom(hash, id) ? hash : undefined;
}
