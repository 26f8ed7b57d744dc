// Decides what goes to another machine together. A finished container prevents no move and no failover.
// It still uses its volumes in every other sense, so neither `volume rm` nor a prune asks here.

import type { UnitModel } from "@flotilla/units";
import { hostDataOf } from "../../state/data/local-data.js";
import { modelOf, volumesOf } from "../../state/placement/ties.js";
import { timedRunOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { allModels } from "./catalog.js";
import type { VolumeContext } from "./context.js";
import { connectedGroup, type DataGroup, usersByVolume } from "./placement.js";
import { declaresHome, homesOfUnit } from "./unit-homes.js";

type Known = Pick<VolumeContext, "view" | "models">;

/** The two sizes of a move. They differ only if a finished service mounts further volumes. */
export interface MoveGroups {
  /** The units and volumes that cannot stay behind. */
  readonly required: DataGroup;
  /** Adds the other volumes of finished services, which the next `up` needs on the same machine. */
  readonly preferred: DataGroup;
}

/** Returns the groups that move with `start`. The units that it names count even if they have finished. */
export function moveGroups(
  known: Known,
  start: DataGroup,
  all: readonly UnitModel[] = allModels(known),
): MoveGroups {
  const { required, preferred } = sharersOf(known, start, all);
  return {
    required: withCompanions(known, required, all),
    preferred: withCompanions(known, preferred, all),
  };
}

/** Adds the units that MachineOf= joins to a group, and that only anonymous volumes tie to its machine. */
function withCompanions(known: Known, group: DataGroup, all: readonly UnitModel[]): DataGroup {
  const { sticky } = known.view.records;
  if (sticky.size === 0) return group;
  const placed = all.filter(({ fleet }) => !fleet.global);
  const members = placed.filter(({ name }) => group.units.includes(name.name));
  const added = companionsOf(members, placed).filter((model) => {
    const homes = homesOfUnit(model, known.view);
    return volumesOf(model).length === 0 && homes.length > 0 && homes.every((one) => one.anonymous);
  });
  if (added.length === 0) return group;

  const namesOf = (models: UnitModel[]): string[] => models.map(({ name }) => name.name);
  const finished = added.filter((model) => hasFinished(known, model));
  return {
    units: [...group.units, ...namesOf(added)],
    volumes: group.volumes,
    finished: [...(group.finished ?? []), ...namesOf(finished)],
  };
}

/** Returns the other units that MachineOf= joins to `start`, directly or through others. */
export function companionsOf(start: readonly UnitModel[], all: readonly UnitModel[]): UnitModel[] {
  const joined = new Set(start);
  // The loop also visits the units that it adds.
  for (const model of joined) {
    for (const other of all) if (follows(model, other) || follows(other, model)) joined.add(other);
  }
  return [...joined].filter((model) => !start.includes(model));
}

function follows(follower: UnitModel, leader: UnitModel): boolean {
  return follower.fleet.machineOf.includes(leader.name.name);
}

/** Returns the groups of units that share named volumes with `start`. */
function sharersOf(known: Known, start: DataGroup, all: readonly UnitModel[]): MoveGroups {
  const named = start.units.filter((unit) => !start.finished?.includes(unit));
  const connectThrough = (models: readonly UnitModel[]): DataGroup =>
    connectedGroup({ units: named, volumes: start.volumes }, usersByVolume(models));

  const users = all.filter((model) => volumesOf(model).length > 0);
  const finished = new Set(
    users.filter((model) => !named.includes(model.name.name) && hasFinished(known, model)),
  );
  const unfinished = users.filter((model) => !finished.has(model));
  const finishedServices = [...finished].filter((model) => !isOneOff(known, model));
  const narrow = connectThrough(unfinished);
  const wide = connectThrough([...unfinished, ...finishedServices]);

  // If only finished services use the volumes, the data is theirs, and separating it would help no one.
  if (narrow.units.length === 0) {
    const oneOffs = [...finished].filter((model) => isOneOff(known, model));
    const group = withFinished(known, wide, oneOffs);
    return { required: group, preferred: group };
  }
  return {
    required: withFinished(known, narrow, [...finished]),
    preferred: withFinished(known, wide, [...finished]),
  };
}

/** Returns where the move of a unit starts. A container that no named volume joins to its pod goes with that. */
export function startOfMove({ view, models }: Known, model: UnitModel): DataGroup {
  const pod = volumesOf(model).length === 0 ? model.container?.pod?.unit : undefined;
  const moved = (pod === undefined ? undefined : modelOf(pod, view, models)) ?? model;
  return { units: [moved.name.name], volumes: volumesOf(moved) };
}

/** Tells whether a unit runs again only on a command. A pod has finished once all its containers have. */
export function hasFinished(known: Known, model: UnitModel): boolean {
  const { view } = known;
  const unit = model.name.name;
  if (timedRunOf(view, unit) !== undefined) return false;

  const containers = model.pod?.containers ?? [];
  if (containers.length > 0)
    return containers.every((container) => hasFinished(known, container.model));

  const run = runOf(view, unit);
  return staysFinished(run) || (run.type === "stopped" && isOneOff(known, model));
}

/** Adds the finished units that mount a group's volumes, except for those that must keep their machine. */
function withFinished(known: Known, group: DataGroup, candidates: readonly UnitModel[]): DataGroup {
  const units = new Set(group.units);
  const finished: string[] = [];
  for (const model of candidates) {
    if (!volumesOf(model).some((volume) => group.volumes.includes(volume))) continue;

    const unit = model.name.name;
    if (keepsMachine(known, model)) {
      units.delete(unit);
    } else {
      units.add(unit);
      finished.push(unit);
    }
  }
  return { units: [...units], volumes: group.volumes, finished };
}

/** Tells whether a unit is tied to files outside volumes. It must not start elsewhere without them. */
function keepsMachine({ view }: Known, model: UnitModel): boolean {
  const content = view.units.get(model.name.name)?.value.content ?? "";
  return declaresHome(model, content) && hostDataOf(model, content).length > 0;
}

function isOneOff({ view, models }: Known, { name }: UnitModel): boolean {
  const file = view.units.get(name.name)?.value;
  return file !== undefined && models.get(name.name, file).isOneOff === true;
}
