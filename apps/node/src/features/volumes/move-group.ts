// Decides what goes to another machine together. A finished container prevents no move and no failover.
// It still uses its volumes in every other sense, so neither `volume rm` nor a prune asks here.

import type { UnitModel } from "@flotilla/units";
import { hostDataOf } from "../../state/data/local-data.js";
import { isSticky, volumesOf } from "../../state/placement/ties.js";
import { timedRunOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { allModels } from "./catalog.js";
import type { VolumeContext } from "./context.js";
import { connectedGroup, type DataGroup, usersByVolume } from "./placement.js";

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

/** Tells whether a unit is sticky and has files outside volumes. It must not start elsewhere without them. */
function keepsMachine({ view }: Known, model: UnitModel): boolean {
  const content = view.units.get(model.name.name)?.value.content ?? "";
  return isSticky(model) && hostDataOf(model, content).length > 0;
}

function isOneOff({ view, models }: Known, { name }: UnitModel): boolean {
  const file = view.units.get(name.name)?.value;
  return file !== undefined && models.get(name.name, file).isOneOff === true;
}
