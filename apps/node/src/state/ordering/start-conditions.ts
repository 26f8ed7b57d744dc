import type { StartCondition, UnitModel } from "@flotilla/units";
import { modelOf } from "../placement/ties.js";
import { isServing, readinessOf } from "../readiness.js";
import type { StateRecord } from "../records.js";
import { launchOf } from "../runs/launch.js";
import { hasEarlierResult, isClosed, isCompletedJob, runOf } from "../runs/run.js";
import type { Run } from "../runs/run-record.js";
import { awaitsRecords, withContainers } from "../units/pods.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/** The part of a unit that has its conditions. */
export interface Waiting {
  readonly flotilla: Pick<UnitModel["flotilla"], "waitFor">;
}

/**
 * Returns what the next start of a run waits for.
 *
 * - `conditions`: its WaitFor= conditions, without a limit.
 * - `order`: its turn. The unit was running, so it must return whatever its dependencies do.
 * - `nothing`: the command has left its dependencies out.
 */
export function waitOf(
  run: Pick<Run, "cause" | "hash"> | undefined,
): "conditions" | "order" | "nothing" {
  // A reboot, a failover or a new file resumes a run that has started.
  const cause = run?.hash === undefined ? run?.cause : "resume";
  if (cause === "resume") return "order";
  return cause === "direct" ? "nothing" : "conditions";
}

/**
 * Returns the WaitFor= conditions of a unit that are not met. A machine's states are disregarded if
 * they were written before its `sinceRevision`.
 */
export function unmetConditions(
  { flotilla }: Waiting,
  view: ClusterView,
  sinceRevision: (machine: string) => number = () => 0,
): readonly StartCondition[] {
  return (flotilla.waitFor ?? []).filter((condition) => !isMet(condition, view, sinceRevision));
}

/** Returns the conditions for which a machine is holding back the start of a launched unit. */
export function holdingConditions(
  model: UnitModel | undefined,
  machine: string,
  view: ClusterView,
): readonly StartCondition[] {
  if (model === undefined) return [];
  const isStarted = view.states.get(model.name.name)?.get(machine)?.value.launched;
  return isStarted ? [] : unmetConditions(model, view);
}

/** Returns the start conditions of a unit and of its pod's containers. */
export function conditionsOf(model: UnitModel | undefined): StartCondition[] {
  return (model ? withContainers(model) : []).flatMap(({ flotilla }) => flotilla.waitFor ?? []);
}

/**
 * Returns the completed jobs that a unit waits for, directly or through each other. They do not run
 * again, so they no longer keep the unit from starting before their own dependencies.
 */
export function completedJobsBefore(
  model: UnitModel,
  view: ClusterView,
  models: UnitModels,
): UnitModel[] {
  const reached = new Map([[model.name.name, model]]);
  // The loop also visits the jobs that it adds.
  for (const { flotilla } of reached.values()) {
    for (const name of (flotilla.waitFor ?? []).flatMap(({ unit }) => namesOf(unit, view))) {
      const job = isCompletedJob(runOf(view, name)) ? modelOf(name, view, models) : undefined;
      if (job !== undefined) reached.set(name, job);
    }
  }
  return [...reached.values()].slice(1);
}

/** Tells whether an unmet condition stays so until a command starts its unit. */
export function isHopeless({ unit, state }: StartCondition, view: ClusterView): boolean {
  const launched = launchedOf(unit, view);
  const isOver = (name: string): boolean => {
    const run = runOf(view, name);
    return isClosed(run) || (run.type === "failed" && run.repeats === "if-moved");
  };
  const isDown = launched.every(isOver) || (state === "completed" && launched.some(isOver));
  return isDown && !awaitsRecords(unit, view);
}

/** Describes each distinct condition, as in "db@.service to be healthy". */
export function describeConditions(conditions: readonly StartCondition[]): string {
  const verbs = { started: "start", healthy: "be healthy", completed: "complete" };
  const phrases = conditions.map(({ unit, state }) => `${unit} to ${verbs[state]}`);
  return [...new Set(phrases)].join(", ");
}

function isMet(
  { unit, state, optional }: StartCondition,
  view: ClusterView,
  sinceRevision: (machine: string) => number,
): boolean {
  const launched = launchedOf(unit, view);
  const statesOf = (name: string): StateRecord[] =>
    [...(view.states.get(name) ?? [])]
      .filter(([machine, { modRevision }]) => modRevision >= sinceRevision(machine))
      .map(([, { value }]) => value);
  const isLost = (name: string): boolean =>
    isClosed(runOf(view, name)) || statesOf(name).some(isFailing);
  if (optional && launched.every(isLost) && !awaitsRecords(unit, view)) return true;
  if (state === "completed") {
    // A deployment whose job fails leaves the dependants as they were, and they must still scale and restart.
    const isDone = (name: string): boolean =>
      isCompletedJob(runOf(view, name)) ||
      hasEarlierResult(view, name) ||
      statesOf(name).some(({ done, ended }) => done === true && ended === launchOf(view, name));
    return launched.length > 0 && launched.every(isDone);
  }
  if (state === "healthy") return launched.some((name) => statesOf(name).some(isServing));
  return launched.some((name) => {
    const run = runOf(view, name);
    return isCompletedJob(run) || isClosed(run) || statesOf(name).some(hasStarted);
  });
}

/**
 * Returns the unit, or the instances if it is a template. This runs at every change of the cluster
 * while a unit waits, so it parses no names.
 */
export function namesOf(unit: string, view: ClusterView): readonly string[] {
  const [prefix, type] = unit.split("@.");
  if (type === undefined) return [unit];
  return [...view.units.keys()].filter(
    (name) => name.startsWith(`${prefix}@`) && name.endsWith(`.${type}`),
  );
}

/** Returns the unit or its instances, without those that are stopped. */
export function launchedOf(unit: string, view: ClusterView): string[] {
  return namesOf(unit, view).filter((name) => launchOf(view, name) !== undefined);
}

/** As in Docker, a unit that started and then exited still counts. */
function hasStarted({ active, sub, mainPid, ended, notStarted, container }: StateRecord): boolean {
  if (active === "active" || (sub === "start" && mainPid > 0)) return true;

  // A container that cannot be prepared, as for lack of a port, is restarted too.
  const hasNeverRun =
    container && container.startedAt === undefined && container.exitCode === undefined;
  if (hasNeverRun) return false;
  return sub === "auto-restart" || (ended !== undefined && notStarted === undefined);
}

function isFailing(state: StateRecord): boolean {
  return readinessOf(state) === "failed" || state.ended !== undefined;
}
