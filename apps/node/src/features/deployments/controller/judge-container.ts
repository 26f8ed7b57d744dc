import { isOneOf } from "@flotilla/internal";
import { modelOf } from "../../../state/placement/ties.js";
import { hasOtherMachine } from "../../../state/placement/unprepared.js";
import { failureCauseOf } from "../../../state/readiness.js";
import { startOf } from "../plan/hooks.js";
import { isJob } from "../plan/is-job.js";
import type { AwaitStep } from "../plan/program.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import { UNPLACED, UNPLACED_MS } from "../plan/unplaced.js";
import { CANNOT_RUN, ContainerWatch, type Decision, READY, WAITING } from "./container-watch.js";
import type { StepRun } from "./step-run.js";

/** Decides whether a container has reached a state, has failed, or must be awaited. */
export function judgeContainer(
  goal: keyof typeof JUDGES,
  unit: ProjectUnit,
  container: Container,
  step: AwaitStep,
  run: StepRun,
): Decision {
  const hasNoMachine = container.status === "unplaced" || unit.unplaced !== undefined;
  if (hasNoMachine && run.planner.slowMachines().length > 0) return WAITING;
  const early = loadFailure(unit, container) ?? hookDecision(container, step);
  return early ?? JUDGES[goal](unit, container, step, run);
}

type Judge = (unit: ProjectUnit, container: Container, step: AwaitStep, run: StepRun) => Decision;

const JUDGES: Readonly<Record<"created" | "started" | "ready", Judge>> = {
  created({ hash, unplaced }, { state }, _, { nowMs, memory }) {
    if (state?.hash === hash && !state.launched) return READY;
    const isHopeless = unplaced !== undefined && nowMs - memory.sinceMs > UNPLACED_MS;
    return isHopeless ? { type: "failed", reason: UNPLACED } : WAITING;
  },

  /** Accepts a container whose program was executed. As in Docker, it may fail at once. */
  started(unit, container, step, run) {
    const { status, state } = container;
    if (status === "completed") return READY;
    if (isOneOf(status, ["starting", "running", "healthy", "unhealthy"])) {
      return (state?.mainPid && !state.settingUp) || state?.active === "active" ? READY : WAITING;
    }
    if (status === "exited" && !state?.restarts) return READY;
    if (status !== "failed" && status !== "restarting") return watch(unit, container, step, run);

    if (isUnprepared(unit, container, run)) return CANNOT_RUN;
    if (failureCauseOf(state) === "cannot-run") return CANNOT_RUN;
    const hasRun =
      state?.notExecuted !== true && !(state?.notStarted && state.active === "inactive");
    if (hasRun) return READY;
    return status === "failed" ? CANNOT_RUN : WAITING;
  },

  ready: watch,
};

/**
 * Returns a decision if the container's `post_start` is running or has failed. As in Docker, the
 * command then fails, and the container keeps running.
 */
function hookDecision(container: Container, { until, excused }: AwaitStep): Decision | undefined {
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
  if (failureCauseOf(state) !== "unprepared" && state?.unprepared !== true) return false;
  // Its machine has found that every other one would fail too.
  if (state?.unprepared !== true) return true;
  const model = modelOf(unit.pod ?? unit.name, run.view, run.models);
  return model === undefined || unit.global || !hasOtherMachine(model, run);
}

/** Decides by everything that this step has observed of a container. */
function watch(unit: ProjectUnit, container: Container, step: AwaitStep, run: StepRun): Decision {
  const { name, global, model } = unit;
  const { memory, nowMs, areOthersStarting = false } = run;
  if (global && container.status === "unplaced") return { type: "failed", reason: UNPLACED };

  const options = {
    isKnown: step.known?.includes(name) === true,
    isJob: model !== undefined && isJob({ model }) && !global,
    isPatient: run.task.patient === true,
    monitorMs: model?.service === undefined ? undefined : step.monitorMs,
  };
  const key = `${name} ${global ? container.machine : ""}`;
  const containerWatch = memory.watches.getOrInsertComputed(key, () => new ContainerWatch(options));
  const look = { nowMs, areOthersStarting, isUnprepared: isUnprepared(unit, container, run) };
  return containerWatch.decide(container, look);
}

/** Returns a failure if a container's machine cannot load its present file. */
function loadFailure({ hash }: ProjectUnit, { state }: Container): Decision | undefined {
  if (state?.hash !== hash || failureCauseOf(state) !== "unloadable") return undefined;
  const reason = state.problem?.reason;
  return { type: "failed", reason: reason ? `cannot be loaded: ${reason}` : "cannot be loaded" };
}
