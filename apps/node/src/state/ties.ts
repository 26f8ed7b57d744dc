import type { Tie } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "./cluster-view.js";
import { isFinished } from "./launch.js";
import type { Records } from "./records.js";
import { nameOfMachine } from "./roster.js";
import type { UnitModels } from "./unit-models.js";

/** A move or restore of volumes, or a move of sticky units. */
export type VolumeMove = Records["volumeMove"];

/** Units and named volumes that have to be on one machine. */
export interface DataGroup {
  readonly units: readonly string[];
  readonly volumes: readonly string[];
}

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

/** Tells whether the cluster records a machine for the unit's data. */
export function hasHome(model: UnitModel): boolean {
  return isSticky(model) || volumesOf(model).length > 0;
}

/** Tells whether the unit waits for its machine instead of failing over. */
export function staysPut(model: UnitModel): boolean {
  const { fleet, flotilla } = model;
  const isPinned = fleet.machineId !== undefined || flotilla.machines?.length === 1;
  return fleet.global || isPinned || hasHome(model);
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

/** Returns the move in progress that involves one of these units or volumes. */
export function activeMove(
  view: ClusterView,
  { units, volumes }: DataGroup,
): VolumeMove | undefined {
  for (const { value: move } of view.records.volumeMove.values()) {
    if (move.failure !== undefined) continue;
    if (move.units.some((unit) => units.includes(unit))) return move;
    if (move.volumes.some(({ name }) => volumes.includes(name))) return move;
  }
  return undefined;
}

/** Returns where a unit's data requires it to run, or undefined if it may go anywhere. */
export function tieOf(model: UnitModel, view: ClusterView): Tie | undefined {
  const { records, machines, schedule, unreadable } = view;
  if (records.volumeMove.size === 0 && !hasHome(model)) return undefined;
  const unit = model.name.name;
  const volumes = volumesOf(model);
  const move = activeMove(view, { units: [unit], volumes });
  if (move !== undefined) {
    const target = machines.get(move.to)?.value.name ?? move.to;
    return { reason: `its data is being moved to ${target}` };
  }
  const keys = [...volumes.map((name) => `volumes/${name}`), `sticky/${unit}`];
  const damaged = keys.find((key) => unreadable.has(key));
  if (damaged !== undefined) {
    const machine = schedule.get(unit)?.value.machine;
    return { ...(machine && { machine }), reason: `the record ${damaged} cannot be read` };
  }
  const homes = volumes.flatMap((name): Required<Tie>[] => {
    const home = records.volume.get(name)?.value;
    return home
      ? [{ machine: home.machine, reason: `volume ${name} is on ${home.machineName}` }]
      : [];
  });
  const own = isSticky(model) ? records.sticky.get(unit)?.value : undefined;
  if (own)
    homes.push({ machine: own.machine, reason: `Sticky=yes keeps it on ${own.machineName}` });
  const [first] = homes;
  const other = homes.find(({ machine }) => machine !== first?.machine);
  return other === undefined ? first : { reason: `${first?.reason}, but ${other.reason}` };
}

/** Tells whether a unit is wanted and can run on this machine only. */
export function waitsFor(model: UnitModel, machine: string, view: ClusterView): boolean {
  const { name, fleet, flotilla } = model;
  const isWanted = (view.desired.get(name.name)?.value.state ?? "inactive") !== "inactive";
  if (!isWanted || fleet.global || !staysPut(model) || isFinished(view, name.name)) return false;
  const tie = tieOf(model, view);
  if (tie !== undefined && tie.machine !== machine) return false;
  const hasName = flotilla.machines?.includes(nameOfMachine(view, machine)) ?? true;
  return hasName && machine.startsWith(fleet.machineId ?? "");
}

/** Returns the units that name each volume. */
export function usersByVolume(units: Iterable<UnitModel>): Map<string, UnitModel[]> {
  const users = new Map<string, UnitModel[]>();
  for (const model of units) {
    for (const name of volumesOf(model)) {
      if (!users.get(name)?.push(model)) users.set(name, [model]);
    }
  }
  return users;
}

/** Extends a group by all units that share a volume with it, directly or through other units. */
export function connectedGroup(
  start: DataGroup,
  users: ReadonlyMap<string, readonly UnitModel[]>,
): DataGroup {
  const units = new Set(start.units);
  const volumes = new Set(start.volumes);
  for (const volume of volumes) {
    for (const model of users.get(volume) ?? []) {
      units.add(model.name.name);
      for (const name of volumesOf(model)) volumes.add(name);
    }
  }
  return { units: [...units], volumes: [...volumes] };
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
    const reason = tieOf(model, view)?.reason ?? named;
    if (reason) return name.name === unit ? reason : `it runs with ${name.name}: ${reason}`;
    for (const other of neighbours) {
      const isJoined =
        fleet.machineOf.includes(other.name.name) || other.fleet.machineOf.includes(name.name);
      if (isJoined) group.add(other);
    }
  }
  return undefined;
}
