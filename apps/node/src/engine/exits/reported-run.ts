import type { Progress } from "../../state/kinds/runs.js";
import type { StateRecord } from "../../state/records.js";
import { hashOfLaunch, isBatch } from "../../state/runs/launch.js";
import { type Run, withProgress } from "../../state/runs/run-record.js";
import { progressIn, startOf } from "../../state/runs/stored-run.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";

/** A unit's current launch, and its state on its machine. */
interface Observation {
  readonly file: ParsedUnit;
  readonly state: StateRecord;
  readonly launch: string;
}

/** Returns a run with the progress that its machine reports. */
export function withReport(run: Run, observation: Observation): Run {
  const { state, launch } = observation;
  const report = state.run?.launch === launch ? progressIn(state.run) : undefined;
  // A machine that resumes a run reports only the jobs that it has run itself.
  const jobs = run.hash === hashOfLaunch(launch) ? run.jobs : undefined;
  const reported = report && { ...(jobs && { jobs }), ...report };

  if (run.outcome?.as === "job") return run;
  const progressOf = run.once ? ofSingleRun : observation.file.isOneOff ? ofOneOff : ofService;
  return withProgress(run, progressOf(run, reported, observation));
}

/** Every end closes a single run, unless the cluster is going to retry it. */
function ofSingleRun(known: Run, reported: Progress | undefined, seen: Observation): Progress {
  const { file, state, launch } = seen;
  const hash = hashOfLaunch(launch);
  if (reported?.outcome) return reported;
  // `flotilla restart` opens it again.
  if (state.ended !== launch) return reported ?? known;
  if (state.gaveUp || state.unprepared || (known.hash === hash && known.outcome)) return known;

  // A oneshot is also inactive if another unit has stopped it, or has prevented its restart.
  const isUnfinished = file.model?.service?.type === "oneshot" && !state.done;
  // There is no exit code if the program never ran.
  const failed = isUnfinished || !isExit(seen);
  const outcome = { result: failed ? "failed" : "succeeded", exitCode: Number(failed) } as const;
  return { hash, ...startOnly(reported ?? {}), outcome };
}

/** A launch that has ended before its container ran has no report, and must not be repeated either. */
function ofOneOff(known: Run, reported: Progress | undefined, seen: Observation): Progress {
  const { state, launch } = seen;
  const hasEndedEarly = state.run === undefined && state.ended === launch;
  return reported ?? (hasEndedEarly ? { hash: hashOfLaunch(launch) } : known);
}

function ofService(known: Run, reported: Progress | undefined, seen: Observation): Progress {
  const { file, state, launch } = seen;
  const hash = hashOfLaunch(launch);
  const latest = reported ?? known;
  const isCurrent = latest.hash === hash;
  const success = isCurrent && latest.outcome?.result === "succeeded" ? latest.outcome : undefined;

  // `flotilla restart` runs a container again within the same launch, which opens its run.
  const hadExited = known.hash === hash && known.outcome?.as === "container";
  if (hadExited ? state.active === "inactive" : isPlain(file) && isExit(seen)) {
    const outcome = { result: "succeeded", exitCode: 0, ...success, as: "container" } as const;
    return { ...(isCurrent && startOnly(latest)), hash, outcome };
  }

  // A version that was rolled back has the same launch if it is deployed again.
  if (!isCurrent || latest.outcome?.as === "container") return startOnly(latest);
  // Only its machine records that a batch job has completed.
  return success && file.model && isBatch(file.model) ? startOnly(latest) : latest;
}

function startOnly(progress: Progress): Progress {
  const { hash, jobs } = progress;
  return { ...(hash !== undefined && { hash }), ...startOf(progress), ...(jobs && { jobs }) };
}

/** Tells whether a unit is a Compose container that may exit, and is neither a job nor in a pod. */
function isPlain({ isComposeService, model }: ParsedUnit): boolean {
  const { container, service } = model ?? {};
  if (!isComposeService || container === undefined || container.pod) return false;
  return service?.type !== "oneshot" && service?.restart !== "always";
}

function isExit({ state, launch }: Observation): boolean {
  const { active, ended, notStarted, run } = state;
  return active === "inactive" && ended === launch && !notStarted && !run?.exit?.failed;
}
