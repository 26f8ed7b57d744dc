import { isOneOf } from "@flotilla/internal";
import { modelOf } from "../../../state/placement/ties.js";
import { hasOtherMachine } from "../../../state/placement/unprepared.js";
import { startOf } from "../plan/hooks.js";
import { isJob } from "../plan/is-job.js";
import type { AwaitStep } from "../plan/program.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import {
  Readiness,
  SET_UP_FAILED,
  UNPLACED,
  UNPLACED_MS,
  type Verdict,
} from "../plan/readiness.js";
import { ANSWER_MS, type StepRun } from "./step-run.js";

/** The lowest exit status that the supervisor uses for a command that could not be executed. */
const NOT_EXECUTED = 200;

/** A container that has had no exit code after so many restarts cannot even be prepared. */
const UNANSWERED_MAX = 4;

const READY: Verdict = { type: "ready" };

const WAITING: Verdict = { type: "waiting" };

/** The verdict on a container that has failed before its program ran. */
export const CANNOT_RUN: Verdict = { type: "failed", reason: "cannot run its command" };

/** Decides whether a container has reached a state, has failed, or must be awaited. */
export function judgeContainer(
  goal: keyof typeof JUDGES,
  unit: ProjectUnit,
  container: Container,
  step: AwaitStep,
  run: StepRun,
): Verdict {
  const hasNoMachine = container.status === "unplaced" || unit.unplaced !== undefined;
  if (hasNoMachine && run.planner.slowMachines().length > 0) return WAITING;
  return hookVerdict(container, step) ?? JUDGES[goal](unit, container, step, run);
}

type Judge = (unit: ProjectUnit, container: Container, step: AwaitStep, run: StepRun) => Verdict;

const JUDGES: Readonly<Record<"created" | "started" | "ready", Judge>> = {
  created({ hash, unplaced }, { state }, _, { nowMs, memory }) {
    if (state?.hash === hash && !state.launched) return READY;
    const isHopeless = unplaced !== undefined && nowMs - memory.sinceMs > UNPLACED_MS;
    return isHopeless ? { type: "failed", reason: UNPLACED } : WAITING;
  },

  /** Accepts a container whose program was executed. As in Docker, it may fail at once. */
  started(unit, container, step, run) {
    const { state } = container;
    const status = isBetweenRestarts(container) ? "restarting" : container.status;
    if (status === "completed" || status === "exited") return READY;
    if (isOneOf(status, ["starting", "running", "healthy", "unhealthy"])) {
      return (state?.mainPid && !state.settingUp) || state?.active === "active" ? READY : WAITING;
    }
    if (status !== "failed" && status !== "restarting")
      return readinessOf(unit, container, step, run);

    if (isUnprepared(unit, container, run)) return CANNOT_RUN;

    // The exit code tells a program that has failed from one that was never executed.
    const answer = exitCodeOf(unit, container, run);
    if (answer === undefined) return { type: "waiting", leftMs: ANSWER_MS };
    const mayHaveRestarted = status === "restarting" && (state?.restarts ?? 0) < UNANSWERED_MAX;
    if (answer.value === undefined && mayHaveRestarted) return WAITING;
    const hasRun = answer.value !== undefined && answer.value < NOT_EXECUTED;
    return hasRun ? READY : CANNOT_RUN;
  },

  /**
   * Waits through restarts, because the program may need its database. Fails if it cannot be
   * executed at all.
   */
  ready(unit, container, step, run) {
    const verdict = readinessOf(unit, container, step, run);
    if (verdict.type !== "looping") return verdict;
    if (isUnprepared(unit, container, run)) return CANNOT_RUN;
    const answer = exitCodeOf(unit, container, run);
    if (answer === undefined) return { type: "waiting", leftMs: ANSWER_MS };
    return SET_UP_FAILED.includes(answer.value ?? 0) ? CANNOT_RUN : WAITING;
  },
};

/** An automatic restart begins with a stop, so even a container that never ran looks exited for a moment. */
function isBetweenRestarts({ status, state }: Container): boolean {
  return status === "exited" && state !== undefined && state.restarts > 0 && !state.run?.exit;
}

/**
 * Returns a verdict if the container's `post_start` is running or has failed. As in Docker, the
 * command then fails, and the container keeps running.
 */
function hookVerdict(container: Container, { until, excused }: AwaitStep): Verdict | undefined {
  const { status, state } = container;
  const isUp = isOneOf(status, ["starting", "running", "healthy", "unhealthy"]);
  if (until === "created" || !isUp) return undefined;
  if (state?.sub === "start-post") return WAITING;
  if (state?.hookFailure === undefined || excused?.includes(startOf(container))) return undefined;
  return { type: "failed", reason: `runs, but ${state.hookFailure}` };
}

/** Tells whether a container's machine lacks something for it, such as a port, and no other can take it. */
export function isUnprepared(
  unit: ProjectUnit,
  { state }: Container,
  run: Pick<StepRun, "view" | "models" | "planner">,
): boolean {
  if (state?.unprepared !== true) return false;
  const model = modelOf(unit.pod ?? unit.name, run.view, run.models);
  return model === undefined || unit.global || !hasOtherMachine(model, run);
}

/** Judges a container by everything that this step has observed of it. */
function readinessOf(
  unit: ProjectUnit,
  container: Container,
  step: AwaitStep,
  run: StepRun,
): Verdict {
  const { name, global, model } = unit;
  if (global && container.status === "unplaced") return { type: "failed", reason: UNPLACED };

  const key = `${name} ${global ? container.machine : ""}`;
  const readiness =
    run.memory.judges.get(key) ??
    new Readiness({
      isKnown: step.known?.includes(name) === true,
      isJob: model !== undefined && isJob({ model }) && !global,
      isPatient: run.task.patient === true,
      monitorMs: model?.service === undefined ? undefined : step.monitorMs,
    });
  run.memory.judges.set(key, readiness);
  const ageMs = container.state ? Date.now() - container.state.changedAt : 0;
  return readiness.judge(container, run.nowMs, ageMs);
}

/**
 * Asks a container's machine for its last exit code. Returns undefined until the machine has
 * answered. It asks again after each change of state, because a restart is counted before its run
 * begins, and has no code until that run has ended.
 */
function exitCodeOf(
  { name }: ProjectUnit,
  { machine = "", state }: Container,
  { memory, effects }: StepRun,
): { readonly value: number | undefined } | undefined {
  return memory.answer(`${name} ${machine} ${state?.restarts} ${state?.changedAt}`, () =>
    effects.exitCode(name, machine),
  );
}
