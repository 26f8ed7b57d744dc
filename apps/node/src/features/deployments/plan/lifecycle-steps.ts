import type { LifecycleRequest } from "@flotilla/client";
import { hasPostStart } from "./hooks.js";
import { isJob } from "./is-job.js";
import type { Service } from "./lifecycle-services.js";
import { namesOf } from "./names.js";
import { completedRun, runsFor } from "./planned-runs.js";
import type { Step } from "./program.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import {
  conditionsOf,
  hasStatus,
  isAtRest,
  isCompleted,
  isDown,
  isStoppable,
  type ProjectState,
} from "./project-state.js";

/** Returns the steps that stop a service's containers and its schedule. */
export function stopSteps(
  builder: ProgramBuilder,
  { containers, timer }: Pick<Service, "containers" | "timer">,
): Step[] {
  const live = containers.filter((unit) => unit.containers.some(isStoppable));
  for (const unit of live) builder.note(unit, "stop");
  const units = namesOf([...(timer?.desired === "launched" ? [timer] : []), ...live]);
  if (units.length === 0) return [];
  return [
    ...builder.stopTimeout(live),
    { type: "put", units, desired: "loaded" },
    { type: "await", until: "stopped", units: namesOf(live) },
  ];
}

/**
 * Returns the steps that start a service, or resume its schedule. A completed job runs again only
 * if it is named, or is a due hook.
 */
export function startSteps(builder: ProgramBuilder, service: Service, state: ProjectState): Step[] {
  const { containers, timer, isNamed, isDueHook } = service;
  if (timer !== undefined) return resumeSteps(builder, timer);
  // A container that an earlier command has left waiting is awaited again.
  const isDue = (unit: ProjectUnit): boolean =>
    isDown(unit) ||
    hasStatus(unit, "stopping", "pending", "unplaced") ||
    ((isNamed || isDueHook) && isCompleted(unit));
  const steps = launchSteps(builder, service, containers.filter(isDue), state);

  const isReady = (unit: ProjectUnit): boolean =>
    isCompleted(unit) || (hasStatus(unit, "healthy", "running") && !isJobUnit(unit));
  const units = namesOf(service.isAwaited ? containers.filter((unit) => !isReady(unit)) : []);
  if (units.length === 0) return steps;
  return [...steps, { type: "await", until: "ready", units, mayVanish: true }];
}

function isJobUnit({ model }: ProjectUnit): boolean {
  return model !== undefined && isJob({ model });
}

/** Returns the steps that record stopped containers as completed at a time, without running them. */
export function completionSteps(
  builder: ProgramBuilder,
  { completed, at }: NonNullable<LifecycleRequest["resume"]>,
  { units }: ProjectState,
): Step[] {
  // No job is in a pod.
  const containers = units.filter(({ role, pod }) => role === "container" && pod === undefined);
  const due = containers.filter((unit) => completed.includes(unit.name) && isDown(unit));
  if (due.length === 0) return [];
  builder.runs.push(...due.map(({ definition }) => ({ definition })));
  const runs = runsFor(namesOf(due), completedRun(at));
  return [{ type: "put", units: namesOf(due), desired: "launched", runs }];
}

/** Returns the step that starts a stopped timer. */
function resumeSteps(builder: ProgramBuilder, timer: ProjectUnit | undefined): Step[] {
  if (timer === undefined || timer.desired === "launched") return [];
  builder.runs.push({ definition: timer.definition });
  return [{ type: "put", units: [timer.name], desired: "launched" }];
}

/** Tells whether a unit runs. For a global unit, one machine is enough. */
export function isRunning({ containers }: ProjectUnit): boolean {
  return containers.some((container) => !isAtRest(container) && container.status !== "pending");
}

/**
 * Returns the steps that restart a service's running containers and, as in Docker, start the
 * others. A scheduled job runs outside its schedule only if it is named. With `awaitLast`, the
 * restart also fails if its last replica does, because dependants follow.
 */
export function restartSteps(
  builder: ProgramBuilder,
  service: Service,
  state: ProjectState,
  awaitLast: boolean,
): Step[] {
  const { containers, timer, isNamed } = service;
  const resume = resumeSteps(builder, timer);
  if (timer !== undefined && !isNamed) return resume;

  const live = containers.filter(isRunning);
  const stopped = containers.filter((unit) => !live.includes(unit));
  const steps = [...resume, ...launchSteps(builder, service, stopped, state)];
  const [first] = live;
  if (first === undefined) return steps;

  for (const container of live) builder.note(container, "restart");
  const unit = first.group;
  const hooks: Step = { type: "await", until: "started", units: namesOf(live), mayVanish: true };
  return [
    ...steps,
    ...builder.stopTimeout(live),
    { type: "restart", unit, units: namesOf(live), awaitLast },
    { type: "await-restart", unit, isBrief: service.isBrief },
    ...(hasPostStart(first) ? [hooks] : []),
  ];
}

/**
 * Returns the steps that start containers and their pods, but none of the pods' other containers.
 * They wait for the start.
 */
export function launchSteps(
  builder: ProgramBuilder,
  { cause }: Pick<Service, "cause">,
  stopped: readonly ProjectUnit[],
  state: ProjectState,
): Step[] {
  if (stopped.length === 0) return [];

  const pods = state.units.filter(({ name }) => stopped.some(({ pod }) => pod === name));
  const launched = [...pods.filter(isDown), ...stopped];
  for (const unit of stopped) builder.note(unit, "start");
  builder.runs.push(...launched.map(({ definition }) => ({ definition })));

  const again = stopped.some(isCompleted);
  const podMembers = state.units.filter(({ pod }) => pods.some(({ name }) => name === pod));
  const keeps = namesOf(podMembers.filter((unit) => !stopped.includes(unit)));
  const put: Step = { type: "put", units: namesOf(launched), desired: "launched", again, keeps };
  const hasWaits = launched.some(({ model }) => conditionsOf(model).length > 0);
  const runs = cause && hasWaits ? runsFor(namesOf(launched), { cause }) : undefined;
  return [
    // A container that waits already needs a new run, because a run keeps its cause.
    runs ? { ...put, runs, again: again || cause === "direct" } : put,
    { type: "await", until: "started", units: namesOf(stopped), mayVanish: true },
  ];
}
