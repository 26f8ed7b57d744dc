import type { PostBackupRestore } from "@flotilla/client";
import { isVolumeName } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { shellWord } from "../../../shell-word.js";
import { nameOfMachine } from "../../../state/roster.js";
import {
  conflict,
  findVolume,
  newCopyId,
  refuseLosingStandby,
  targetMachine,
} from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import { type Item, unplacedPaths } from "../items.js";
import type { RestoreTask } from "../machine/restore-data.js";
import { requireCapable } from "../machine/tasks.js";
import type { Snapshot } from "../restic/snapshots.js";

/** The facts about a snapshot that decide whether, and where, it is restored. */
export type Source = Pick<
  Snapshot,
  "id" | "item" | "time" | "method" | "volume" | "path" | "project" | "format"
>;

/** One snapshot, and the place that it goes to. */
export interface Step<S extends Source = Source> extends RestoreTask {
  readonly snapshot: S;
  readonly machine: string;
  /** The data that it replaces, which may be on a machine that is down. */
  readonly item: Item | undefined;
}

interface Place<S> extends Pick<Item, "type" | "name"> {
  readonly snapshot: S;
  readonly item: Item | undefined;
  readonly home: string | undefined;
}

/** Decides what a restore does, from the cluster's records alone. Throws if it is refused. */
export function planRestore<S extends Source>(
  known: BackupContext,
  items: readonly Item[],
  snapshots: readonly S[],
  request: PostBackupRestore,
): { readonly steps: Step<S>[]; readonly warnings: string[] } {
  const { view, machineId } = known;
  const isUp = (machine: string | undefined): boolean => view.machines.has(machine ?? "");
  const isLost = ({ home }: Place<S>): boolean => home !== undefined && !isUp(home);
  const chosen = request.machine === undefined ? undefined : targetMachine(known, request.machine);
  const warnings: string[] = [];
  // A restored cluster unloads a unit whose path was not restored.
  const unplaced = (chosen === undefined ? [] : unplacedPaths(known, chosen)).filter(
    ({ name }) => !items.some((one) => one.name === name),
  );
  let places = select(known, [...items, ...unplaced], snapshots, request, warnings);
  // Several machines may have the path, and --machine stands for those that are down.
  if (chosen !== undefined && request.project === undefined && places.some(isLost)) {
    places = places.filter(isLost);
  }
  // A deleted volume returns to its project's other data, with which it may have to be mounted.
  const source = request.as === undefined ? places[0]?.snapshot.project : undefined;
  const neighbours = items.filter(({ project }) => source !== undefined && project === source);
  const homes = [...places.map(({ home }) => home), ...neighbours.map(({ machine }) => machine)];
  const fallback = chosen ?? homes.find(isUp) ?? machineId;
  const stepOf = (place: Place<S>): Step<S> => {
    const { snapshot, type, name, item, home } = place;
    if (type === "volume") refuseLosingStandby(view, name);
    const where = `${name} is on ${nameOfMachine(view, home ?? "")}`;
    if (isLost(place) && chosen === undefined) {
      throw conflict(
        `${where}, which is down`,
        "start that machine, or choose another with --machine",
      );
    }
    if (isUp(home) && chosen !== undefined && home !== chosen && request.project === undefined) {
      throw conflict(where, "leave out --machine to restore it there");
    }
    const machine = isUp(home) ? home! : fallback;
    if (machine !== home && items.some((one) => one.name === name && one.machine === machine)) {
      const message = `${nameOfMachine(view, machine)} has other data at ${name}`;
      throw conflict(message, "choose another machine with --machine");
    }
    requireCapable(known, machine);
    const owner = item?.owner && { owner: item.owner };
    return { type, name, snapshot, machine, item, id: newCopyId(), ...owner };
  };
  const steps = places.map(stepOf);
  // A sticky unit that leaves a lost machine would start at once, without the rest of its data.
  const leaving = new Set(places.filter(isLost).flatMap(({ item }) => item?.users ?? []));
  for (const unit of leaving) {
    const home = view.records.sticky.get(unit)?.value.machine;
    for (const item of home === undefined || isUp(home) ? [] : items) {
      const isBound = (item.type === "path" || item.owner) && item.users.includes(unit);
      if (!isBound || steps.some((one) => one.item === item)) continue;
      const snapshot = snapshots.find((one) => one.item === item.key && one.method !== "dump");
      if (snapshot === undefined) {
        warnings.push(`${unit} starts without ${item.name}, whose files have no backup`);
        continue;
      }
      steps.push(stepOf({ type: item.type, name: item.name, snapshot, item, home }));
      for (const user of item.users) leaving.add(user);
    }
  }
  // A path may have been backed up on an earlier machine too. Its newest snapshot comes last.
  steps.sort((a, b) => a.snapshot.time - b.snapshot.time);
  const unique = [...new Map(steps.map((one) => [`${one.machine} ${one.name}`, one])).values()];
  // With machines of an earlier release, a path takes effect at once, so it comes after the volumes.
  return { steps: unique.sort((a, b) => b.type.localeCompare(a.type)), warnings };
}

/** Returns the units that follow restored data to its machine, or restart with it. */
export function unitsOf(known: BackupContext, steps: readonly Step[]): string[] {
  const units = steps.flatMap(({ type, name, owner, item, machine }) => {
    if (type === "volume") return owner?.unit ?? findVolume(known, name)?.units ?? [];
    return item?.machine === machine ? [] : (item?.users ?? []);
  });
  return [...new Set(units)];
}

/** Finds the snapshots that a request names, and the data that each one replaces. */
function select<S extends Source>(
  known: BackupContext,
  items: readonly Item[],
  snapshots: readonly S[],
  { volume, project, as }: PostBackupRestore,
  warnings: string[],
): Place<S>[] {
  const places: Place<S>[] = [];
  const refusals: NodeError[] = [];
  for (const snapshot of snapshots) {
    const original = snapshot.volume ?? snapshot.path;
    if (original === undefined || (project === undefined && original !== volume)) continue;
    const present = itemOf(known, items, snapshot);
    if (project !== undefined) {
      const owners = ownersOf(known, snapshot, present);
      if (!owners.includes(project)) continue;
      // Only its unit gives an anonymous volume an owner. One without a unit is refused below.
      const isUnmounted = as === undefined && !present && original.startsWith("anon-");
      if (!isUnmounted && owners.some((one) => one !== project)) {
        const message = `${original} or its backup does not belong to project ${project}`;
        refusals.push(conflict(message, "to restore it anyway, name it in place of --project"));
        continue;
      }
      // Its last backup is from before the exclusion, and may be years old.
      if (as === undefined && present?.method === "none") {
        const message = `${original} is excluded from backups`;
        const hint = "to restore its last backup anyway, name it in place of --project";
        refusals.push(conflict(message, hint));
        continue;
      }
    }
    const type = snapshot.volume === undefined ? "path" : "volume";
    const suffix = project === undefined ? "" : suffixIn(project, original);
    const name = as === undefined ? original : as + suffix;
    const item = as === undefined ? present : undefined;
    if (snapshot.method === "dump") {
      const hint = `flotilla backup dump ${shellWord(original)} prints it`;
      refusals.push(new NodeError("bad-request", `the backup of ${original} is a dump`, { hint }));
    } else if (as !== undefined && (type === "path" || suffix === undefined)) {
      refusals.push(new NodeError("bad-request", `${original} cannot get another name`));
    } else if (type === "volume" && !isVolumeName(name)) {
      throw new NodeError("bad-request", `invalid volume name ${JSON.stringify(name)}`);
    } else if (as !== undefined && findVolume(known, name) !== undefined) {
      throw conflict(`volume ${name} exists already`, "choose another name");
    } else if (as === undefined && !item && (type === "path" || name.startsWith("anon-"))) {
      // The repository is no authority for paths, because workers write to it.
      const hint = "deploy its unit first; if that unit has no machine, give one with --machine";
      refusals.push(new NodeError("not-found", `no unit mounts ${name}`, { hint }));
    } else {
      const home = item?.machine ?? known.view.records.volume.get(name)?.value.machine;
      places.push({ snapshot, type, name, item, home });
    }
  }
  if (places.length > 0) {
    for (const { message, hint } of refusals) {
      warnings.push(`not restored: ${message}${hint === undefined ? "" : `; ${hint}`}`);
    }
    const own = items.filter((one) => project !== undefined && one.project === project);
    for (const { name, method } of as === undefined ? own : []) {
      if (method === "none" || snapshots.some(({ volume, path }) => (volume ?? path) === name))
        continue;
      warnings.push(`not restored: ${name} has no backup, and keeps its present data`);
    }
    return places;
  }
  const what = project === undefined ? `volume ${volume}` : `project ${project}`;
  const hint = "flotilla backup ls --fields id,time,items lists what the backups have";
  throw refusals[0] ?? new NodeError("not-found", `there is no backup of ${what}`, { hint });
}

/** Returns the data that a snapshot is a copy of. A path may have been on another machine then. */
function itemOf(
  { view }: BackupContext,
  items: readonly Item[],
  { id, item, volume, path, project }: Source,
): Item | undefined {
  const type = volume === undefined ? "path" : "volume";
  const named = items.filter(
    (one) => one.type === type && one.name === (volume ?? path) && one.machine !== "",
  );
  return (
    named.find(({ key }) => key === item) ??
    named.find(({ key }) => view.records.backupResult.get(key)?.value.last?.snapshot === id) ??
    named.find((one) => one.project === project) ??
    named[0]
  );
}

/** Returns the owner of the present data, if there is any, and that of the snapshot, if it is known. */
function ownersOf(
  known: BackupContext,
  { volume, project, format }: Source,
  item: Item | undefined,
): (string | undefined)[] {
  if (item === undefined && volume === undefined) return [project];
  const owner = item ? item.project : known.projects.ownership.ownerOf("volume", volume!);
  if (item === undefined && !findVolume(known, volume!))
    return [format ? project : (owner ?? project)];
  return format === undefined || project === undefined ? [owner] : [owner, project];
}

/** Returns the part of a volume's name that follows its project's. */
function suffixIn(project: string, name: string): string | undefined {
  const suffix = name.slice(project.length);
  return name.startsWith(project) && /^(_|\.bind\.)/.test(suffix) ? suffix : undefined;
}
