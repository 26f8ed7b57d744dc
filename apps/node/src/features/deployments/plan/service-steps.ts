import type { ServicePlan } from "@flotilla/client";
import type { Desired } from "../../../state/records.js";
import { isTimer } from "./names.js";
import type { Step } from "./program.js";
import { isCompleted, isDown, type ProjectState } from "./project-state.js";
import { isJob, type Wanted } from "./wanted.js";

/** A service's plan, with everything that its steps depend on. */
export interface ServiceChange {
  readonly wanted: Wanted;
  readonly plan: ServicePlan;
  /** The time limit for a container to become healthy, in milliseconds. */
  readonly deadlineMs: number;
  /** It or one of its dependencies has a writable volume, which a new container may be migrating. */
  readonly hasData: boolean;
  readonly patient: boolean;
  /** The services in it that need only start. */
  readonly unawaited: readonly string[];
  /** Services in its pod that may stay down. */
  readonly inactive: readonly string[];
  /** Their containers that do not run. */
  readonly idle: readonly string[];
  /** The machines of its instances before it joined or left a pod. */
  readonly machines: Readonly<Record<string, string>>;
}

/** Tells whether a plan gives the service another file. */
export function changesFile({ action }: Pick<ServicePlan, "action">): boolean {
  return action === "create" || action === "replace" || action === "update";
}

/** Returns the steps that end when an update is complete, or when new replicas are launched. */
export function launchSteps(change: ServiceChange, state: ProjectState): Step[] {
  const { plan, idle } = change;
  // A pod that starts again runs all of its launched containers, also those that have finished.
  const finished = state.units
    .filter(({ name, desired }) => idle.includes(name) && desired === "launched")
    .map(({ name }) => name);
  const startsPod = changesFile(plan) || plan.action === "restart";
  const stop: Step[] =
    startsPod && finished.length > 0 ? [{ type: "put", units: finished, desired: "loaded" }] : [];
  return [...stop, ...changeSteps(change, state).map((step) => keepingPlace(step, change))];
}

/** Lets the instances stay on their machines, and a pod's idle containers stay stopped. */
function keepingPlace(step: Step, { idle, machines }: ServiceChange): Step {
  if (step.type !== "put") return step;
  return {
    ...step,
    ...(idle.length > 0 && step.desired === "launched" && { keeps: idle }),
    ...(Object.keys(machines).length > 0 && { machines }),
  };
}

function changeSteps(change: ServiceChange, state: ProjectState): Step[] {
  const { wanted, plan } = change;
  const { unit, instances, timer, onePerMachine } = wanted;
  const { action, add, start, remove } = plan;
  // Surplus replicas keep serving during an update, unless they take up needed machines.
  const early = action !== "update" || onePerMachine ? remove : remove.filter(isTimer);
  const steps = removalSteps(early, state);
  if (action === "create" || action === "replace") {
    steps.push({ type: "await-idle", unit }, ...putFiles(wanted, instances, true));
  } else {
    const running = instances.filter((name) => !add.includes(name) && !start.includes(name));
    if (action === "update") steps.push(...updateSteps(change));
    if (action === "restart") steps.push(...restartSteps(wanted, running));
    // Launching a rollout's extra instance again makes it an ordinary one.
    steps.push(...putFiles(wanted, add, false).map((step) => ({ ...step, again: true })));
    const units = start.flatMap((name) => toStart(name, change, state));
    // An update has run the job already.
    const again = wanted.rerun && action !== "update" && { again: true };
    if (units.length > 0) steps.push({ type: "put", units, desired: "launched", ...again });
  }
  if (timer && action !== "none") {
    const stored = state.units.find(({ name }) => name === timer.unit);
    const desired = wanted.desired && (stored?.desired ?? wanted.desired[timer.unit]);
    steps.push({
      type: "put",
      units: [timer.unit],
      desired: desired ?? "launched",
      file: timer.unit,
    });
  }
  const late = remove.filter((name) => !early.includes(name));
  return [...steps, ...removalSteps(late, state)];
}

/** Returns the steps that leave new and changed containers stopped on their machines. */
export function createSteps(change: ServiceChange, state: ProjectState): Step[] {
  const { wanted, plan } = change;
  const { unit, instances, timer } = wanted;
  const { action, add, remove } = plan;
  const steps = removalSteps(remove, state);
  const created = changesFile(plan) ? instances : add;
  if (changesFile(plan)) steps.push({ type: "await-idle", unit });
  if (changesFile(plan) && !instances.includes(unit)) {
    steps.push({ type: "put", units: [unit], desired: "inactive", file: unit });
  }
  if (timer && action !== "none") {
    steps.push({ type: "put", units: [timer.unit], desired: "loaded", file: timer.unit });
  }
  if (created.length > 0) {
    steps.push(
      keepingPlace({ type: "put", units: created, desired: "loaded", file: unit }, change),
    );
  }
  // A container that is due for a restart is only stopped, so that it keeps its files.
  const units = action === "restart" ? instances : created;
  if (action === "restart") steps.push({ type: "put", units, desired: "loaded" });
  return units.length === 0 ? steps : [...steps, { type: "await", until: "created", units }];
}

/** Returns the desired state of a new instance. Only its timer starts a scheduled job. */
export function desiredOf({ timer, desired }: Wanted, instance: string): Desired {
  return timer ? "inactive" : (desired?.[instance] ?? "launched");
}

function putFiles(
  wanted: Wanted,
  instances: readonly string[],
  withTemplate: boolean,
): Extract<Step, { type: "put" }>[] {
  const { unit } = wanted;
  return (["inactive", "loaded", "launched"] as const).flatMap((desired) => {
    const units = instances.filter((name) => desiredOf(wanted, name) === desired);
    if (desired === "inactive" && withTemplate && !instances.includes(unit)) units.unshift(unit);
    return units.length === 0 ? [] : { type: "put" as const, units, desired, file: unit };
  });
}

function removalSteps(units: readonly string[], state: ProjectState): Step[] {
  if (units.length === 0) return [];
  const inside = state.units.flatMap(({ name, pod = "" }) => (units.includes(pod) ? name : []));
  return [
    { type: "destroy", units },
    { type: "await", until: "gone", units: [...units, ...inside] },
  ];
}

function updateSteps({ wanted, deadlineMs, hasData, patient, unawaited }: ServiceChange): Step[] {
  const { unit, update } = wanted;
  const { atOnce, healthyMs, surge } = update;
  // With its previous file, a job that has failed would have its previous result too.
  const revert = update.revert && !isJob(wanted);
  const strategy = {
    atOnce,
    healthyMs,
    revert,
    canaries: 0,
    deadlineMs: deadlineMs + (isJob(wanted) ? 0 : healthyMs),
    ...(surge && { surge }),
    ...(patient && { patient }),
  };
  const undo = wanted.isRestored === true;
  return [
    { type: "rollout", unit, strategy, undo },
    {
      type: "await-rollout",
      unit,
      undo,
      hasData,
      isBrief: unawaited.length === wanted.members.length,
    },
  ];
}

function restartSteps(wanted: Wanted, units: readonly string[]): Step[] {
  const { unit } = wanted;
  if (isJob(wanted)) return [{ type: "put", units, desired: "launched", again: true }];
  return [
    { type: "restart", unit, units, awaitLast: false },
    { type: "await-restart", unit },
  ];
}

/** Launching a pod starts all of its containers, so one that is up gets only those that it lacks. */
function toStart(
  name: string,
  { inactive, plan }: ServiceChange,
  { units }: ProjectState,
): string[] {
  const own = units.find((one) => one.name === name);
  if (own === undefined || isDown(own) || isCompleted(own)) return [name];
  // The rollout restarts the pod with its launched containers. One that has exited by then would run twice.
  const isReplaced = plan.action === "update" && plan.replace.includes(name);
  return units
    .filter((one) => one.pod === name && isDown(one) && !inactive.includes(one.service))
    .filter((one) => !(isReplaced && one.desired === "launched"))
    .map((one) => one.name);
}
