import type { DeploymentFailure } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { awaitedBy } from "../../../api/explain-state.js";
import { modelOf } from "../../../state/ties.js";
import { hasOtherMachine } from "../../../state/unprepared.js";
import { containerChanges } from "../../pods/index.js";
import { startOf } from "../plan/hooks.js";
import { containerName } from "../plan/names.js";
import type { AwaitStep, Step } from "../plan/program.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import { keepsCrashing, Readiness, UNPLACED_MS, type Verdict } from "../plan/readiness.js";
import { blockedStart } from "./dependencies.js";
import { recordInputs } from "./record-inputs.js";
import { ANSWER_MS, type Outcome, type StepRun } from "./step-run.js";

/** The lowest exit status that the supervisor uses for a command that could not be executed. */
const NOT_EXECUTED = 200;
/** The exit codes for a program that could not be executed, and a missing mount or device (systemd.exec(5)). */
const SET_UP_FAILED = [203, 226];
/** A container that has had no exit code after so many restarts cannot even be prepared. */
const UNANSWERED_MAX = 4;

const READY: Verdict = { type: "ready" };
const WAITING: Verdict = { type: "waiting" };
const CANNOT_RUN: Verdict = { type: "failed", reason: "cannot run its command" };

/** Waits until every container has reached the step's state, one has failed, or the time is up. */
export function awaitContainers(step: AwaitStep, run: StepRun): Outcome {
  const { view, models, reader, project, task } = run;
  const { until, units, pods = [], mayVanish } = step;
  if (until === "gone" || until === "stopped") {
    const left = units.find((name) =>
      [...(view.states.get(name)?.values() ?? [])].some(
        ({ value }) =>
          until === "gone" || value.launched || !isOneOf(value.active, ["inactive", "failed"]),
      ),
    );
    if (left === undefined) return { type: "next" };
    const { service } = reader.unit(project, left) ?? task;
    const hint = `flotilla compose -p ${project} kill ${service} stops it at once`;
    return inTime(run, `${left} to stop`, { hint });
  }
  // The leader derives the units of containers from their pod, so they may be missing or outdated.
  const behind = pods.find((pod) => containerChanges(pod, view, models).length > 0);
  if (behind !== undefined) return inTime(run, `the containers of ${behind}`, {});
  let waiting: ProjectUnit | undefined;
  let ms: number | undefined;
  let ifSuperseded: DeploymentFailure | undefined;
  for (const name of units) {
    const unit = reader.unit(project, name);
    if (unit === undefined && mayVanish) continue;
    if (unit === undefined) {
      const message = `cannot start ${task.service}: ${name} was destroyed`;
      return { type: "fail", failure: { code: "superseded", message } };
    }
    const failure = until === "created" ? undefined : blockedStart(unit, run);
    if (failure !== undefined) return { type: "fail", failure };
    for (const container of unit.containers) {
      const verdict = hookVerdict(container, step) ?? JUDGES[until](unit, container, step, run);
      if (verdict.type === "failed") return failed(unit, container, verdict.reason, step, run);
      if (verdict.type !== "ready") waiting ??= unit;
      if (keepsCrashing(container)) ifSuperseded ??= superseded(unit);
      if (verdict.type === "waiting" && verdict.leftMs)
        ms = Math.min(ms ?? Infinity, verdict.leftMs);
    }
  }
  if (waiting === undefined) return recordInputs(step, run);
  const awaits = awaitedBy(waiting.name, view, models);
  const outcome = inTime(run, containerName(waiting.service, waiting.name), {
    hint: `the cluster keeps trying; see flotilla compose -p ${project} ps, or raise --wait-timeout`,
    ...(awaits ? { details: [awaits] } : { unit: waiting.name }),
  });
  if (outcome.type !== "wait") return outcome;
  return { type: "wait", ...(ms !== undefined && { ms }), ...(ifSuperseded && { ifSuperseded }) };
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

type Judge = (unit: ProjectUnit, container: Container, step: AwaitStep, run: StepRun) => Verdict;

const JUDGES: Readonly<Record<"created" | "started" | "ready", Judge>> = {
  created({ hash, unplaced }, { state }, _, { nowMs, memory }) {
    if (state?.hash === hash && !state.launched) return READY;
    const isHopeless = unplaced !== undefined && nowMs - memory.sinceMs > UNPLACED_MS;
    return isHopeless ? { type: "failed", reason: "has no machine" } : WAITING;
  },

  /** As in Docker, a container has started even if its program fails at once. */
  started(unit, container, step, run) {
    const { status, state } = container;
    if (status === "completed" || status === "exited") return READY;
    if (isOneOf(status, ["starting", "running", "healthy", "unhealthy"])) {
      return (state?.mainPid && !state.settingUp) || state?.active === "active" ? READY : WAITING;
    }
    if (status !== "failed" && status !== "restarting") return judge(unit, container, step, run);
    const answer = exitCodeOf(unit, container, run);
    if (answer === undefined) return { type: "waiting", leftMs: ANSWER_MS };
    const mayHaveRestarted = status === "restarting" && (state?.restarts ?? 0) < UNANSWERED_MAX;
    if (answer.value === undefined && mayHaveRestarted) return WAITING;
    const hasRun = answer.value !== undefined && answer.value < NOT_EXECUTED;
    return hasRun ? READY : CANNOT_RUN;
  },

  /** A program that exits may be waiting for its database. One that cannot be run never recovers. */
  ready(unit, container, step, run) {
    const verdict = judge(unit, container, step, run);
    if (verdict.type !== "looping") return verdict;
    if (isUnprepared(unit, container, run)) return CANNOT_RUN;
    const answer = exitCodeOf(unit, container, run);
    if (answer === undefined) return { type: "waiting", leftMs: ANSWER_MS };
    return SET_UP_FAILED.includes(answer.value ?? 0) ? CANNOT_RUN : WAITING;
  },
};

/** As in Docker, a command waits for `post_start` and fails with it, and the container keeps running. */
function hookVerdict(container: Container, { until, excused }: AwaitStep): Verdict | undefined {
  const { status, state } = container;
  const isUp = isOneOf(status, ["starting", "running", "healthy", "unhealthy"]);
  if (until === "created" || !isUp) return undefined;
  if (state?.sub === "start-post") return WAITING;
  if (state?.hookFailure === undefined || excused?.includes(startOf(container))) return undefined;
  return { type: "failed", reason: `runs, but ${state.hookFailure}` };
}

/** Tells whether a container's machine lacks something for it, such as a port, and no other can take it. */
function isUnprepared(unit: ProjectUnit, { state }: Container, run: StepRun): boolean {
  if (state?.unprepared !== true) return false;
  const model = modelOf(unit.pod ?? unit.name, run.view, run.models);
  return model === undefined || unit.global || !hasOtherMachine(model, run);
}

function judge(unit: ProjectUnit, container: Container, step: AwaitStep, run: StepRun): Verdict {
  const { name, global, model } = unit;
  if (global && container.status === "unplaced")
    return { type: "failed", reason: "has no machine" };
  const key = `${name} ${global ? container.machine : ""}`;
  const readiness =
    run.memory.judges.get(key) ??
    new Readiness({
      isKnown: step.known?.includes(name) === true,
      isJob: model?.service?.type === "oneshot" && !global,
      isPatient: run.task.patient === true,
    });
  run.memory.judges.set(key, readiness);
  return readiness.judge(container, run.nowMs);
}

/** Asks again after each restart, because a container that has just started again has no exit code. */
function exitCodeOf(
  { name }: ProjectUnit,
  { machine = "", state }: Container,
  { memory, effects }: StepRun,
): { readonly value: number | undefined } | undefined {
  return memory.answer(`${name} ${machine} ${state?.restarts}`, () =>
    effects.exitCode(name, machine),
  );
}

function failed(
  unit: ProjectUnit,
  { machine, status }: Container,
  why: string,
  step: AwaitStep,
  { project }: Pick<StepRun, "project">,
): Extract<Outcome, { type: "fail" }> {
  const { name, service, shown, unplaced = "no machine fits" } = unit;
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
        : `flotilla compose -p ${project} logs ${service} shows more; fix it and run up again`,
      ...(machine !== undefined && !isUnplaced && { unit: name, machine }),
    },
  };
}
