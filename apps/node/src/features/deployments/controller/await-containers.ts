import type { DeploymentFailure } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { awaitedBy } from "../../../api/explain-state.js";
import { isRestarting, keepsCrashing, readinessOf } from "../../../state/readiness.js";
import { containerChanges } from "../../pods/index.js";
import type { AwaitStep, Step } from "../plan/program.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import { CANNOT_RUN } from "./container-watch.js";
import { blockedStart } from "./dependencies.js";
import { isUnprepared, judgeContainer } from "./judge-container.js";
import { recordInputs } from "./record-inputs.js";
import type { Outcome, StepRun } from "./step-run.js";

/** Waits until every container has reached the step's state, one has failed, or the time is up. */
export function awaitContainers(step: AwaitStep, run: StepRun): Outcome {
  const { view, models, reader, project, task } = run;
  const { until, units, pods = [], mayVanish } = step;
  if (until === "gone" || until === "stopped") return awaitStop(step, run);

  // Containers that did not fit into their pod's transaction are written a moment later.
  const behind = pods.find((pod) => containerChanges(pod, run).length > 0);
  if (behind !== undefined) return inTime(run, `the containers of ${behind}`, {});

  // Any failure ends the step. Otherwise note the first unit that is not ready, and the earliest
  // time at which a decision can change.
  let waiting: ProjectUnit | undefined;
  let ms: number | undefined;
  let ifSuperseded: DeploymentFailure | undefined;
  let ifLate: Outcome | undefined;
  for (const name of units) {
    const unit = reader.unit(project, name);
    if (unit === undefined && mayVanish) continue;
    if (unit === undefined) {
      const message = `cannot start ${task.service}: ${name} was destroyed`;
      return { type: "fail", failure: { code: "superseded", message } };
    }
    const failure =
      until === "created" ? undefined : (blockedStart(unit, run) ?? podFailure(unit, run));
    if (failure !== undefined) return { type: "fail", failure };

    for (const container of unit.containers) {
      const decision = judgeContainer(until, unit, container, step, run);
      if (decision.type === "failed") {
        const outcome = failed(unit, container, decision.reason, step, run);
        return { ...outcome, notExecuted: decision === CANNOT_RUN };
      }
      if (decision.type !== "ready") waiting ??= unit;
      const { state } = container;
      const hasCrashes = keepsCrashing(state) || state?.crashes !== undefined;
      if (decision.type !== "ready" && hasCrashes) {
        ifLate ??= failed(unit, container, "keeps exiting", step, run);
      }
      // A run that follows a few crashes may be the one that works.
      const isDown = isRestarting(state) || readinessOf(state) === "failed";
      if (keepsCrashing(state) && isDown) ifSuperseded ??= superseded(unit);
      if (decision.type === "waiting" && decision.leftMs)
        ms = Math.min(ms ?? Infinity, decision.leftMs);
    }
  }
  if (waiting === undefined) return recordInputs(step, run);

  const awaits = awaitedBy(waiting.name, view, models);
  const outcome = inTime(run, waiting.shown, {
    hint: timeoutHint(waiting, run),
    ...(awaits ? { details: [awaits] } : { unit: waiting.name }),
  });
  // The time limit may pass before the crashes are a loop.
  if (outcome.type !== "wait") return ifLate ?? outcome;
  return { type: "wait", ...(ms !== undefined && { ms }), ...(ifSuperseded && { ifSuperseded }) };
}

/** Only two commands can set the time limit. Others, such as `compose run`, also submit an `up`. */
function timeoutHint({ folder }: ProjectUnit, { view, origin, project }: StepRun): string {
  const hint = `Flotilla keeps trying; see flotilla compose -p ${project} ps`;
  const deployment = view.records.deployment.get(origin.deployment)?.value;
  if (deployment?.action !== "up" || deployment.updates !== undefined) return hint;
  return `Flotilla keeps trying; to wait longer, raise ${folder ? "--deadline of deploy" : "--wait-timeout of up"}`;
}

/** Waits until no machine runs the step's units or, for `gone`, reports them at all. */
function awaitStop({ until, units }: AwaitStep, run: StepRun): Outcome {
  const { view, reader, project, task } = run;
  const remains = (name: string): boolean => {
    const states = [...(view.states.get(name)?.values() ?? [])];
    if (until === "gone") return states.length > 0;
    return states.some(
      ({ value }) => value.launched || !isOneOf(value.active, ["inactive", "failed"]),
    );
  };
  const remaining = units.find(remains);
  if (remaining === undefined) return { type: "next" };

  const { service } = reader.unit(project, remaining) ?? task;
  const hint = `flotilla compose -p ${project} kill ${service} stops it at once`;
  return inTime(run, `${remaining} to stop`, { hint });
}

/** Returns the failure of a container whose pod cannot be set up, as for lack of a port. */
function podFailure({ pod, service }: ProjectUnit, run: StepRun): DeploymentFailure | undefined {
  const unit = pod === undefined ? undefined : run.reader.unit(run.project, pod);
  const isBroken = unit?.containers.some(
    (sandbox) =>
      isOneOf(sandbox.status, ["failed", "restarting"]) && isUnprepared(unit, sandbox, run),
  );
  if (unit === undefined || !isBroken) return undefined;
  return {
    code: "service-failed",
    message: `cannot start ${service}: the network of ${unit.service} cannot be set up`,
    hint: "fix it and run the command again",
    unit: unit.name,
  };
}

function superseded({ name, shown, service }: ProjectUnit): DeploymentFailure {
  const message = `cannot start ${service}: ${shown} keeps exiting, and a later command has taken over`;
  return { code: "superseded", message, unit: name };
}

/**
 * Returns the failure of a container that has exited with an error since a step found it ready, and is not
 * restarted.
 */
export function failureSince(
  step: Step | undefined,
  run: Pick<StepRun, "project" | "reader">,
): DeploymentFailure | undefined {
  if (step?.type !== "await" || step.until !== "ready") return undefined;
  for (const unit of step.units.flatMap((name) => run.reader.unit(run.project, name) ?? [])) {
    const container = unit.containers.find(({ status }) => status === "failed");
    if (container !== undefined) return failed(unit, container, "failed", step, run).failure;
  }
  return undefined;
}

/** Waits, or fails if the task's time limit has passed. */
export function inTime(
  { task: { deadlineMs }, memory, nowMs }: StepRun,
  what: string,
  more: Partial<DeploymentFailure>,
): Outcome {
  if (nowMs - memory.sinceMs <= deadlineMs) return { type: "wait" };
  const message = `timed out after ${deadlineMs / 1_000} s waiting for ${what}`;
  return { type: "fail", failure: { code: "timeout", message, ...more } };
}

/** Returns the outcome for a container that has failed. `why` follows its name in the message. */
function failed(
  unit: ProjectUnit,
  { machine, status }: Container,
  why: string,
  step: AwaitStep,
  { project, reader }: Pick<StepRun, "project" | "reader">,
): Extract<Outcome, { type: "fail" }> {
  const { name, service, shown, pod } = unit;
  // A container in a pod only follows it, so the pod has the reason.
  const reasonOfPod = pod === undefined ? undefined : reader.unit(project, pod)?.unplaced;
  const unplaced = reasonOfPod ?? unit.unplaced ?? "no machine fits";
  // A unit with a volume stays assigned to its machine while that is down.
  const isUnplaced =
    status === "unplaced" ||
    (machine === undefined && unit.desired !== "inactive" && why !== "was stopped");
  const verb = step.until === "created" ? "create" : "start";
  return {
    type: "fail",
    failure: {
      code: "service-failed",
      message: `cannot ${verb} ${service}: ${shown} ${why}${isUnplaced ? `: ${unplaced}` : ""}`,
      hint: isUnplaced
        ? `it starts as soon as a machine can run it; flotilla explain ${name} shows more`
        : `flotilla compose -p ${project} logs ${service} shows more`,
      ...(machine !== undefined && !isUnplaced && { unit: name, machine }),
    },
  };
}
