import type { VolumeInfo } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../../../errors.js";
import { downMachines, nameOfMachine } from "../../../../state/membership/roster.js";
import {
  below,
  type Checkpoint,
  DataMap,
  type Part,
  relationOf,
  subpathIn,
  type Target,
} from "../../../data/index.js";
import { listVolumes } from "../../../volumes/index.js";
import { covering, partOfVolume } from "./parts.js";
import type { PlanOptions, Selection } from "./select-data.js";

/** Where the parts of a checkpoint go. */
export interface Matches {
  readonly targets: Target[];
  /** The present data that the targets replace. A volume that was removed has none. */
  readonly replaced: Part[];
  /** All data that is restored. */
  readonly restored: Part[];
}

interface Obstacle {
  readonly reason: string;
  readonly hint: string;
}

/**
 * Finds the present data that each part of a checkpoint replaces. A volume that was removed is created
 * again. Throws NodeError if a part cannot be restored.
 */
export function matchParts(
  { project, parts }: Checkpoint,
  present: Selection,
  verb: string,
  options: PlanOptions,
): Matches {
  const volumes = listVolumes(options).filter(
    ({ state }) => state === "ready" || state === "moving",
  );
  const map = new DataMap(options);
  const ownUnits = new Set(options.reader.units(project).map(({ name }) => name));
  const foreignMounts = (data: Part) =>
    map.overlapping(data).filter(({ unit }) => !ownUnits.has(unit));
  const refusal = ({ reason, hint }: Obstacle): NodeError =>
    new NodeError("project-conflict", `cannot ${verb}: ${reason}`, {
      hint: `nothing was changed; ${hint}`,
    });

  const matches: Matches = { targets: [], replaced: [], restored: [] };
  for (const source of parts) {
    const { name, machine, owner, id, sizeBytes: _, covers = [], ...settings } = source;
    const { path, method, pause } = settings;
    const copies = volumes.filter((copy) => copy.name === name);
    const volume = copies.find((copy) => copy.machine === machine) ?? copies[0];
    const wasRemoved = id !== undefined && volume === undefined;

    const isTaken = foreignMounts(source).some(
      (mount) => mount.writable && mount.relation === "at",
    );
    if (wasRemoved && path !== undefined && isTaken) {
      const reason = `containers outside the project now write to ${name}`;
      throw refusal({ reason, hint: "remove them first" });
    }
    const obstacle = findObstacle(project, source, volume, options);
    if (obstacle !== undefined) throw refusal(obstacle);

    // A managed volume that was removed has no data to replace.
    if (wasRemoved && path === undefined) {
      matches.targets.push({ source, name, ...(owner && { owner }) });
      matches.restored.push({ name, machine, method, pause, ...(owner && { owner }) });
      continue;
    }

    let place: Part;
    if (wasRemoved && path !== undefined) {
      // The volume's files outlive it, so they are replaced like those of a host path.
      const directory = { name: path, path, machine, method, pause };
      place = covering(withScope(directory, source, present, map), [name, ...covers]);
      matches.targets.push(targetInPlace(source, place), { source, name, link: path });
    } else {
      const whole = volume ? partOfVolume(volume, options) : { ...settings, name, machine };
      place = covering(withScope(whole, source, present, map), covers);
      // The deployment stops only its own units. The machine restarts the others on the same directory.
      const isShared = foreignMounts(place).length > 0;
      const keepsDirectory =
        isShared || (place.path ?? place.owner ?? place.excluded ?? place.only);
      matches.targets.push(keepsDirectory ? targetInPlace(source, place) : { source, name });
    }
    matches.replaced.push(place);
    matches.restored.push(place);
  }
  return matches;
}

/** Returns why a part cannot return to its volume or path. `volume` is the one that has its name now. */
function findObstacle(
  project: string,
  { name, id, owner, machine, path }: Part,
  volume: VolumeInfo | undefined,
  { view, ownership }: PlanOptions,
): Obstacle | undefined {
  const isNamedVolume = id !== undefined && owner === undefined;
  const owningProject = ownership.ownerOf("volume", name);
  const isNameInUse = volume !== undefined || owningProject !== undefined;
  if (isNamedVolume && isNameInUse && owningProject !== project) {
    const reason = `the volume ${name} no longer belongs to the project`;
    return { reason, hint: "choose another revision" };
  }

  const isUp = view.machines.has(machine);
  if (!isUp && !downMachines(view).some((down) => down.id === machine)) {
    const reason = `the checkpoint of ${name} was on a machine that has left the cluster`;
    return { reason, hint: "flotilla backup ls shows the backups" };
  }

  if (volume && volume.machine !== machine) {
    const machineName = nameOfMachine(view, machine);
    const condition = isUp ? "" : `once ${machineName} is up, `;
    const subject = owner ? `--unit ${owner.unit}` : name;
    return {
      reason: `the checkpoint of ${name} is on ${machineName}, but the volume is on ${volume.machineName}`,
      hint: `${condition}run flotilla volume move ${subject} ${machineName} first`,
    };
  }

  if (volume?.path === undefined || volume.path === path) return undefined;
  return {
    reason: `volume ${name} now stands for ${volume.path}`,
    hint: "choose another revision",
  };
}

/** Returns the target that replaces the files of a place without replacing its directory. */
function targetInPlace(source: Part, place: Part): Target {
  const { name, path = "", excluded = [], only } = place;
  const spared = excluded.map((inner) => below(path, inner));
  return {
    source,
    name,
    inPlace: place,
    ...(spared.length > 0 && { spared }),
    ...(only && { only }),
  };
}

/** Limits a place to what its checkpoint has, without what has opted out or become another's since. */
function withScope(place: Part, source: Part, { parts }: Selection, map: DataMap): Part {
  const own = map.placeOf(place);
  const now = parts
    .filter((part) => relationOf(map.placeOf(part), own) !== undefined)
    .flatMap((part) => (part.excluded ?? []).map((inner) => below(map.placeOf(part).path, inner)))
    .filter((path) => path !== own.path && isWithin(path, own.path))
    .map((path) => subpathIn(own.path, path));
  const excluded = [...new Set([...(source.excluded ?? []), ...now])];
  const { only } = source;
  return { ...place, ...(excluded.length > 0 && { excluded }), ...(only && { only }) };
}
