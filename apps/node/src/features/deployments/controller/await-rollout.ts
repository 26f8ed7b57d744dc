import type { DeploymentFailure, RolloutFailure } from "@flotilla/client";
import { isBeingReplaced } from "../../../state/rollouts/replacements.js";
import { surgeOf } from "../../../state/rollouts/surge.js";
import { hashOf } from "../../../state/units/definitions.js";
import { generatedNameOf, templateOf } from "../plan/names.js";
import type { Step } from "../plan/program.js";
import { isMoving } from "../plan/rollout-phase.js";
import { UNPLACED } from "../plan/unplaced.js";
import { reopenHint } from "../reverts/opened-route.js";
import { wayBackHint } from "../reverts/refuse-revert.js";
import { inTime } from "./await-containers.js";
import type { Outcome, StepRun } from "./step-run.js";

/** The end of the message of an update that was refused before any stop. */
export const KEPT_RUNNING = "it keeps running as it was";

/**
 * Waits until the task's rollout has ended, and fails unless it has succeeded. The rollout enforces
 * its own deadlines.
 */
export function awaitRollout(
  { unit, undo, isBrief, hasData }: Extract<Step, { type: "await-rollout" }>,
  run: StepRun,
): Outcome {
  const { view, files, project, task } = run;
  const { service } = task;
  const rollout = view.rollouts.get(unit)?.value;
  const own = files[unit];
  const isOwn = own !== undefined && rollout?.hash === hashOf(own);
  if (rollout === undefined || (!isOwn && !undo)) {
    const message = `cannot update ${service}: another client has changed ${unit}`;
    const hint = `flotilla compose -p ${project} ps shows the result`;
    return { type: "fail", failure: { code: "superseded", message, hint } };
  }

  const runsNewFile = (name: string): boolean =>
    [...(view.states.get(name)?.values() ?? [])].some(
      ({ value }) => value.hash === rollout.hash && value.mainPid > 0 && !value.settingUp,
    );
  const replicas = [...rollout.units, surgeOf(unit, view) ?? unit];
  if (isBrief && rollout.phase === "running" && replicas.some(runsNewFile)) return { type: "next" };
  if (isMoving(rollout)) return { type: "wait" };

  if (hasExtraReplica(unit, run) && inTime(run, unit, {}).type === "wait") return { type: "wait" };

  // A rollback that undoes another rollout has succeeded once that one is reverted.
  const { phase, reason, failure } = rollout;
  if (phase === (isOwn ? "done" : "reverted")) return { type: "next" };

  const isReverted = phase === "reverted" && !failure?.untouched;
  const ofChange = isReverted ? rolledBack(hasData) : "the update is stopped";
  const outcome = failure?.untouched ? KEPT_RUNNING : ofChange;
  const cause = `cannot update ${service}: ${inWords(reason, failure, service, run)}`;
  const logs = `flotilla compose -p ${project} logs ${service} shows more`;
  // The rollout's reason says why it has kept the new version.
  const isKept = failure?.newerData !== undefined || failure?.keepsProtection === true;
  const wayBack = failure?.keepsProtection ? reopenHint(project) : wayBackHint(project);
  return {
    type: "fail",
    isReverted,
    failure: {
      code: "rollout-failed",
      message: isKept ? cause : `${cause}; ${outcome}`,
      // The log of a container that keeps running says nothing about the refusal.
      ...(!failure?.untouched && {
        hint: isKept ? wayBack : logs,
        ...placeOf(failure),
      }),
      replaced: phase !== "failed",
    },
  };
}

/** Waits until the task's rolling restart has ended, and fails if it has. */
export function awaitRestart(
  { unit, isBrief }: Extract<Step, { type: "await-restart" }>,
  run: StepRun,
): Outcome {
  const { view, project } = run;
  const { service } = run.task;
  const restart = view.records.restart.get(unit)?.value;
  if (restart === undefined) return { type: "next" };

  const { phase, reason, failure, parts } = restart;
  if (phase === "running") return { type: "wait" };
  if (phase === "done") {
    // As in Docker, the last replica may fail without failing the command.
    const isStarting = parts.some((part) => isBeingReplaced(view, part.unit));
    const isAwaited = !isBrief && (isStarting || hasExtraReplica(unit, run));
    return { type: isAwaited ? "wait" : "next" };
  }
  return {
    type: "fail",
    failure: {
      code: "service-failed",
      message: `cannot restart ${service}: ${inWords(reason, failure, service, run)}`,
      hint: `the remaining replicas were left running; flotilla compose -p ${project} logs ${service} shows more`,
      ...placeOf(failure),
    },
  };
}

/** Tells whether the extra replica of a `start-first` service is still running or stopping. */
function hasExtraReplica(template: string, { view }: StepRun): boolean {
  const isLeaving = (name: string): boolean =>
    !view.units.has(name) && templateOf(name) === template;
  return view.records.extraInstance.has(template) || [...view.states.keys()].some(isLeaving);
}

/** Returns the end of a failure's message for a service that has its previous version again. */
export function rolledBack(hasData: boolean): string {
  return `it was rolled back${hasData ? ", but the data in volumes was not" : ""}`;
}

/** Puts a rollout's reason in a Compose user's words, with the name of the container. */
export function inWords(
  reason: string,
  failure: RolloutFailure | undefined,
  service: string,
  { project, reader }: StepRun,
): string {
  if (!failure?.unit) return reason;
  const { unit } = failure;
  const name = reader.unit(project, unit)?.shown ?? generatedNameOf(project, service, unit);
  return reason.replace(unit, name).replace("has no machine", UNPLACED);
}

/** Returns the container and the machine at which a rollout or a restart has failed. */
function placeOf(failure: RolloutFailure | undefined): Pick<DeploymentFailure, "unit" | "machine"> {
  const { unit, container = unit, machine } = failure ?? {};
  return { ...(container && { unit: container }), ...(machine && { machine }) };
}
