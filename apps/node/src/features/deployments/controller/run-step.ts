import type { DeploymentFailure, RolloutFailure } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { unitHash } from "../../../state/registry.js";
import { containerName, templateOf } from "../plan/names.js";
import { isWrite, type Step } from "../plan/program.js";
import { isMoving } from "../plan/rollout-phase.js";
import { awaitContainers, inTime } from "./await-containers.js";
import { dataStep } from "./data-step.js";
import { awaitReconfigured } from "./reconfigure.js";
import { ANSWER_MS, type Outcome, type StepRun } from "./step-run.js";
import { awaitEarlierUpdate, writeStep } from "./write-steps.js";

/** `kill` records its stop only after the container has ended, and within this time. */
const KILL_RECORD_MS = 1_000;

/** Looks at a step once. A refusal fails the task; any other error is thrown, to be retried. */
export function runStep(step: Step, run: StepRun): Outcome {
  try {
    return isWrite(step) ? writeStep(step, run) : waitStep(step, run);
  } catch (error) {
    const isRefusal = NodeError.is(error) && error.code !== "store-unavailable";
    if (isRefusal) return { type: "fail", failure: failureOf(error) };
    const outcome = inTime(run, "the store", {});
    if (outcome.type === "fail") return outcome;
    throw error;
  }
}

/** Turns an API error into a failure. */
export function failureOf({ code, message, hint, diagnostics }: NodeError): DeploymentFailure {
  return { code, message, ...(hint && { hint }), ...(diagnostics && { details: diagnostics }) };
}

/** Returns the end of a failure's message for a service that has its previous version again. */
export function rolledBack(hasData: boolean): string {
  return `it was rolled back${hasData ? ", but the data in volumes was not" : ""}`;
}

function waitStep(step: Exclude<Step, Parameters<typeof writeStep>[0]>, run: StepRun): Outcome {
  const { view, memory, effects, project, fence } = run;
  const after = (work: () => Promise<unknown>): Outcome =>
    memory.answer("", work) ? { type: "next" } : { type: "wait", ms: ANSWER_MS };
  switch (step.type) {
    case "await":
      return awaitContainers(step, run);
    case "data":
      return dataStep(step, run);
    case "await-idle":
      return isMoving(view.rollouts.get(step.unit)?.value)
        ? awaitEarlierUpdate(run)
        : { type: "next" };
    case "refuse-stopped":
      return refuseStopped(step.units, run);
    case "await-rollout":
      return awaitRollout(step, run);
    case "await-reconfigured":
      return awaitReconfigured(step.unit, run);
    case "await-restart":
      return awaitRestart(step.unit, run);
    case "clean-up":
      return after(() => effects.cleanUp(project, step, fence));
    case "stop-timeout":
      return after(async () => {
        for (const unit of step.units) {
          for (const [machine, { value }] of [...(view.states.get(unit) ?? [])]) {
            if (value.mainPid > 0) await effects.setStopTimeout(unit, machine, step.timeoutMs);
          }
        }
      });
  }
}

function refuseStopped(units: readonly string[], run: StepRun): Outcome {
  const { view, reader, project, memory, nowMs } = run;
  const stopped = units.find((name) => view.desired.get(name)?.value.state === "loaded");
  if (stopped !== undefined) {
    const message = `${reader.unit(project, stopped)?.shown ?? stopped} was stopped meanwhile`;
    return { type: "fail", failure: { code: "superseded", message } };
  }
  const leftMs = memory.sinceMs + KILL_RECORD_MS - nowMs;
  return leftMs > 0 ? { type: "wait", ms: leftMs } : { type: "next" };
}

/** The rollout enforces its own deadlines. */
function awaitRollout(
  { unit, undo, isBrief, hasData }: Extract<Step, { type: "await-rollout" }>,
  run: StepRun,
): Outcome {
  const { view, files, project, task } = run;
  const { service } = task;
  const rollout = view.rollouts.get(unit)?.value;
  const isOwn = rollout?.hash === unitHash(files[unit] ?? "");
  if (rollout === undefined || (!isOwn && !undo)) {
    const message = `cannot update ${service}: another client has changed ${unit}`;
    const hint = `flotilla compose -p ${project} ps shows the result`;
    return { type: "fail", failure: { code: "superseded", message, hint } };
  }
  const runsNewFile = (name: string): boolean =>
    [...(view.states.get(name)?.values() ?? [])].some(
      ({ value }) => value.hash === rollout.hash && value.mainPid > 0,
    );
  const replicas = [...rollout.units, rollout.surge?.unit ?? unit];
  if (isBrief && rollout.phase === "running" && replicas.some(runsNewFile)) return { type: "next" };
  if (isMoving(rollout)) return { type: "wait" };
  // The extra replica of a start-first update may still be stopping.
  const isLeaving = [...view.states.keys()].some(
    (name) => !view.units.has(name) && templateOf(name) === unit,
  );
  if (isLeaving && inTime(run, unit, {}).type === "wait") return { type: "wait" };
  const { phase, reason, failure } = rollout;
  if (phase === (isOwn ? "done" : "reverted")) return { type: "next" };
  const isReverted = phase === "reverted";
  const outcome = isReverted ? rolledBack(hasData) : "the update is stopped";
  return {
    type: "fail",
    isReverted,
    failure: {
      code: "rollout-failed",
      message: `cannot update ${service}: ${inWords(reason, failure, service)}; ${outcome}`,
      hint: `flotilla compose -p ${project} logs ${service} shows more`,
      ...placeOf(failure),
      replaced: phase !== "failed",
    },
  };
}

function awaitRestart(unit: string, { view, project, task: { service } }: StepRun): Outcome {
  const { phase = "done", reason = "", failure } = view.records.restart.get(unit)?.value ?? {};
  if (phase !== "failed") return { type: phase === "done" ? "next" : "wait" };
  return {
    type: "fail",
    failure: {
      code: "service-failed",
      message: `cannot restart ${service}: ${inWords(reason, failure, service)}`,
      hint: `the remaining replicas were left running; flotilla compose -p ${project} logs ${service} shows more`,
      ...placeOf(failure),
    },
  };
}

function inWords(reason: string, failure: RolloutFailure | undefined, service: string): string {
  return failure?.unit
    ? reason.replace(failure.unit, containerName(service, failure.unit))
    : reason;
}

function placeOf(failure: RolloutFailure | undefined): Pick<DeploymentFailure, "unit" | "machine"> {
  const { unit, container = unit, machine } = failure ?? {};
  return { ...(container && { unit: container }), ...(machine && { machine }) };
}
