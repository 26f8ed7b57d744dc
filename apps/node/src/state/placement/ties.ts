import type { Tie } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import { nameOfMachine } from "../membership/roster.js";
import { isCompletedJob, runOf } from "../runs/run.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/** Returns the names of a unit's named volumes, each once. A pod's include those of its containers. */
export function volumesOf({ container, pod }: UnitModel): readonly string[] {
  if (pod !== undefined) {
    const theirs = pod.containers.flatMap(({ model }) => volumesOf(model));
    return [...new Set([...pod.volumes.flatMap(({ name }) => name ?? []), ...theirs])];
  }
  if (container === undefined || container.volumes.length === 0) return [];
  return [...new Set(container.volumes.flatMap(({ name }) => name ?? []))];
}

/** Sticky= means nothing for a global unit, which never moves. */
export function isSticky({ flotilla, fleet }: UnitModel): boolean {
  return flotilla.sticky === true && !fleet.global;
}

/** Tells whether data ties the unit to a machine, or will as soon as the unit is placed. */
export function hasHome(model: UnitModel, view: ClusterView): boolean {
  if (isSticky(model) || volumesOf(model).length > 0) return true;
  return view.constraints.some((rule) => rule.hasHome?.(model, view));
}

/** Tells whether the unit waits for its machine instead of failing over. */
export function staysPut(model: UnitModel, view: ClusterView): boolean {
  const { fleet, flotilla } = model;
  const isPinned = fleet.machineId !== undefined || flotilla.machines?.length === 1;
  return fleet.global || isPinned || hasHome(model, view);
}

/** Returns why a unit must not run on a machine that has lost the store, or undefined if it may. */
export function needsQuorum(model: UnitModel): string | undefined {
  const all = [model, ...(model.pod?.containers.map((each) => each.model) ?? [])];
  const policies = all.flatMap(({ flotilla }) => flotilla.volumePolicies ?? []);
  const replicated = policies.find(({ standby }) => standby !== undefined);
  if (replicated) return `the standby of volume ${replicated.volume} may take over`;
  const isFenced = all.some(({ flotilla }) => flotilla.whenCutOff === "stop");
  return isFenced ? "it has WhenCutOff=stop" : undefined;
}

/** Returns the model of a unit of the cluster. Templates have none here. */
export function modelOf(
  name: string,
  view: ClusterView,
  models: UnitModels,
): UnitModel | undefined {
  const unit = view.units.get(name)?.value;
  const model = unit && models.get(name, unit).model;
  return model?.name.isTemplate ? undefined : model;
}

/** Returns where a unit's data requires it to run, or undefined if it may go anywhere. */
export function tieOf(model: UnitModel, view: ClusterView): Tie | undefined {
  let first: Tie | undefined;
  for (const constraint of view.constraints) {
    const tie = constraint.tie?.(model, view);
    // A rule that lets the unit run nowhere overrides one that names its machine.
    if (tie !== undefined && tie.machine === undefined) return tie;
    first ??= tie;
  }
  return first;
}

/** Tells whether a unit is wanted and can run on this machine only. */
export function waitsFor(model: UnitModel, machine: string, view: ClusterView): boolean {
  const { name, fleet, flotilla } = model;
  if (!isWanted(name.name, view) || fleet.global || !staysPut(model, view)) return false;
  if (isCompletedJob(runOf(view, name.name))) return false;
  const tie = tieOf(model, view);
  if (tie !== undefined && tie.machine !== machine) return false;
  const hasName = flotilla.machines?.includes(nameOfMachine(view, machine)) ?? true;
  return hasName && machine.startsWith(fleet.machineId ?? "");
}

/**
 * Returns a unit, and then those that it can run only beside: its pod, the targets of its MachineOf=,
 * and theirs. It leaves out the units that are not wanted on this machine.
 */
export function withLeaders(
  unit: string,
  machine: string,
  view: ClusterView,
  models: UnitModels,
): UnitModel[] {
  const found: UnitModel[] = [];
  const names = new Set([unit]);
  for (const name of names) {
    const model = modelOf(name, view, models);
    const isHere = view.schedule.get(name)?.value.machine === machine;
    if (model === undefined || !isHere || !isWanted(name, view)) continue;
    found.push(model);
    const pod = model.container?.pod?.unit;
    for (const leader of [...model.fleet.machineOf, ...(pod ? [pod] : [])]) names.add(leader);
  }
  return found;
}

function isWanted(unit: string, view: ClusterView): boolean {
  return (view.desired.get(unit)?.value.state ?? "inactive") !== "inactive";
}

/** Returns why a drain cannot move a unit: its own tie, or that of a unit that MachineOf= joins it to. */
export function whyItStays(
  unit: string,
  view: ClusterView,
  models: UnitModels,
): string | undefined {
  const machine = view.schedule.get(unit)?.value.machine;
  const neighbours = [...view.schedule].flatMap(([name, { value }]) =>
    value.machine === machine ? (modelOf(name, view, models) ?? []) : [],
  );
  const group = new Set(neighbours.filter(({ name }) => name.name === unit));
  for (const model of group) {
    const { name, flotilla, fleet } = model;
    const named =
      flotilla.machines?.length === 1 ? `it has Machine=${flotilla.machines}` : undefined;
    const moves = view.constraints.some((rule) => rule.movesOnDrain?.(model, view));
    const reason = (moves ? undefined : tieOf(model, view)?.reason) ?? named;
    if (reason) return name.name === unit ? reason : `it runs with ${name.name}: ${reason}`;
    for (const other of neighbours) {
      const isJoined =
        fleet.machineOf.includes(other.name.name) || other.fleet.machineOf.includes(name.name);
      if (isJoined) group.add(other);
    }
  }
  return undefined;
}
