import { isDeepStrictEqual } from "node:util";
import type { BackupMethod } from "@flotilla/client";
import { parseUnitName } from "@flotilla/units";
import { ONE_OFF_LABEL } from "../../state/launch.js";
import { hostDataOf } from "../../state/local-data.js";
import { nameOfMachine } from "../../state/roster.js";
import { modelOf } from "../../state/ties.js";
import {
  type BeforeCommand,
  beforeCommands,
  canFreeze,
  choiceOf,
  DataMap,
  databaseFileWriters,
  declaredPathOf,
  type Entry,
  entriesOf,
  hasChoice,
  isFrozenForCopy,
  isWithin,
  listUses,
  machineOfData,
  type Nested,
  nest,
  redisOf,
  splitName,
  stopsToSave,
  type Use,
  usesOfUnit,
} from "../data/index.js";
import { allModels, copyKey, listVolumes } from "../volumes/index.js";
import type { BackupContext } from "./context.js";
import { readOnlyPaths } from "./read-only-paths.js";

/** The key of the cluster's own state among the items. */
export const CLUSTER = "cluster";

/** An entry of the data map as backups treat it, with the entries that have merged into it. */
export interface Item
  extends Pick<Entry, "name" | "machine" | "id" | "path" | "owner" | "project" | "users"> {
  /** Names its results and its series of snapshots. */
  readonly key: string;
  /** The name of a part of a volume is `VOLUME/SUBPATH`. */
  readonly type: "volume" | "path";
  readonly machineName: string;
  readonly method: BackupMethod;
  /** Why the method is `none`. */
  readonly reason?: string;
  readonly dump?: { readonly unit: string; readonly command: string };
  /** Its writers stop only because it is older than the method `freeze`. */
  readonly couldFreeze?: boolean;
  readonly before?: readonly BeforeCommand[];
  /** Replaces the cluster's schedule. */
  readonly schedule?: string;
  /** The relative paths inside it that belong to other items. */
  readonly excluded?: readonly string[];
  /** The units that write at or inside it. */
  readonly writers: readonly string[];
  /** The units that can write to it through a directory around it. They pause too. */
  readonly outerWriters?: readonly string[];
  /** All projects that write to a path, if they are several. */
  readonly sharedBy?: readonly string[];
  /** Its project only reads it. */
  readonly isReadOnly?: boolean;
  /** It is a linked volume that nothing mounts or declares any more. */
  readonly isRetiredLink?: boolean;
  /** It is a local path that its machine mounts in place of an upload. */
  readonly isOverride?: boolean;
  /** A deployment has stated the `path` of this volume, so it is not only its machine's word. */
  readonly isPathDeclared?: boolean;
}

/** Data that no backup has, and that a restored cluster starts without. */
export type Omitted = Pick<Item, "type" | "name" | "machineName" | "users"> & {
  readonly reason: string;
};

/** The parts of the daemon from which the items follow. */
export type Known = Pick<BackupContext, "view" | "models" | "projects">;

/** Returns the key of the item of a volume, or of a part of one. */
export function volumeKey(name: string): string {
  const [volume, subpath] = splitName(name);
  return subpath === "" ? `volume:${volume}` : `volume:${volume}:${encodeURIComponent(subpath)}`;
}

/** Returns the key of a path's item. A path that is restored on another machine gets a new one. */
export function pathKey(machine: string, path: string): string {
  return `path:${machine}:${encodeURIComponent(path)}`;
}

/** Lists the data on the cluster's machines, with the method that each item gets. */
export function listItems(known: Known): Item[] {
  return survey(known, allUses(known)).items;
}

/** Lists the data that {@link listItems} does not have. */
export function listOmitted(known: Known): Omitted[] {
  const { view } = known;
  const ofServices = allModels(known).flatMap((model) => {
    if (model.pod ?? model.container) return [];
    const unit = model.name.name;
    const machineName = nameOfMachine(view, machineOfData(view, unit) ?? "");
    const reason = "its unit is not a container";
    return hostDataOf(model, view.units.get(unit)?.value.content ?? "").map(
      (name): Omitted => ({ type: "path", name, machineName, users: [unit], reason }),
    );
  });
  const { items, omitted } = survey(known, allUses(known));
  return [...omitted, ...readOnlyPaths(known, items), ...ofServices];
}

/** Lists the paths of the units that have no machine, as they would be on the given one. */
export function unplacedPaths(known: Known, machine: string): Item[] {
  const { view, models, projects } = known;
  const { ownership } = projects;
  const uses = allModels(known)
    .filter(({ name, fleet }) => !fleet.global && !machineOfData(view, name.name))
    .flatMap((model) => {
      const project = ownership.ownerOf("unit", model.name.name);
      return usesOfUnit({ view, models, ownership }, model, machine, project);
    });
  return survey(known, uses).items.filter(({ type }) => type === "path");
}

/**
 * Returns a test for the keys of volumes that were deleted, which only a command does. Other data that
 * {@link listItems} no longer has may still exist, or may be lost, so its backups must not expire.
 */
export function deletedVolumes(known: Known): (key: string) => boolean {
  if (known.view.unreadable.size > 0) return () => false;
  const kept = listVolumes(known).filter(({ state }) => state !== "deleting");
  const names = new Set(kept.map(({ name }) => name));
  return (key) => key.startsWith(volumeKey("")) && !names.has(key.split(":")[1] ?? "");
}

/** A declaration that was imported while its project was down lacks the machines of its paths. */
function allUses({ view, models, projects: { ownership } }: Known): Use[] {
  const recorded = [...view.records.backupItem.values()].flatMap(({ value }): Use[] => {
    if (value.path === undefined || value.path.units.some((unit) => view.units.has(unit)))
      return [];
    const { name, machine, project } = value.path;
    if (!ownership.project(project) || view.records.member.get(machine)?.value.removed) return [];
    return [{ type: "path", name, machine, project, writable: true, isRetired: true, backup: {} }];
  });
  return [...listUses({ view, models, ownership }), ...recorded];
}

function survey(known: Known, uses: readonly Use[]): { items: Item[]; omitted: Omitted[] } {
  const { view, models, projects } = known;
  const map = new DataMap(known);
  const entries = entriesOf({ view, models, ownership: projects.ownership }, uses)
    .filter((entry) => !isEmpty(known, entry))
    .map((entry) => withReason(known, entry));
  const nested = nest(entries, map, {
    merges: (outer, inner) => merges(known, outer, inner),
    // A part of a volume has settings of its own even if it is only read.
    takes: (_, { name, isWritten, isRetired, reason }) =>
      reason === undefined && (splitName(name)[1] !== "" || (isWritten && !isRetired)),
  });
  const omitted = nested.flatMap(
    ({ entry: { type, name, machine, users, reason, isTransient } }) =>
      isTransient && reason
        ? {
            type: type === "volume" ? type : ("path" as const),
            name,
            users,
            reason,
            machineName: machine && nameOfMachine(view, machine),
          }
        : [],
  );
  const lasting = nested.filter(({ entry }) => !entry.isTransient);
  return { items: lasting.map((one) => describe(known, map, one)), omitted };
}

/** Images declare many volumes that stay empty. Others are empty only until their container is asked to save. */
function isEmpty({ view }: Known, { name, id = "", machine, owner, backup }: Entry): boolean {
  if (!owner || backup.before || redisOf(view, machine, owner.unit)?.keepsKeys) return false;
  return view.records.volumeCopy.get(copyKey({ name, id }, machine))?.value.empty === true;
}

/** An anonymous volume can be restored only for its unit, and a backup would wait for a one-off to end. */
function withReason({ view, models }: Known, entry: Entry): Entry {
  if (entry.owner === undefined || entry.reason !== undefined) return entry;
  const model = modelOf(entry.owner.unit, view, models);
  if (model !== undefined && !(ONE_OFF_LABEL in (model.container?.labels ?? {}))) return entry;
  const reason = model ? "it belongs to a one-off container" : "its container was removed";
  return { ...entry, reason, isTransient: true };
}

/** A volume keeps its own item, and so does a path that leads elsewhere: a restored cluster needs both. */
function merges(known: Known, outer: Entry, inner: Entry): boolean {
  if (outer.type !== inner.type || outer.reason !== undefined) return false;
  if (outer.name === inner.name || !isWithin(inner.name, outer.name)) return false;
  const method = methodOf(known, outer);
  const savesFiles = method !== "none" && method !== "dump";
  if (savesFiles && inner.isRetired && inner.type === "path") return true;
  if (!isDeepStrictEqual(outer.projects, inner.projects)) return false;
  if (savesFiles && !hasChoice(inner.backup)) return true;
  return (
    method === methodOf(known, inner) &&
    isDeepStrictEqual(choiceOf(outer.backup), choiceOf(inner.backup))
  );
}

function keyOf({ type, name, machine }: Entry): string {
  return type === "volume" ? volumeKey(name) : pathKey(machine, name);
}

function whyExcluded({ view, projects }: Known, entry: Entry): string | undefined {
  const source = projects.ownership.copy(entry.project ?? "")?.from;
  if (source !== undefined) return `it is a copy of project ${source}`;
  const wasExcluded =
    entry.users.length === 0 && view.records.backupItem.get(keyOf(entry))?.value.excluded;
  const isExcluded = entry.backup.method === "none" || (wasExcluded && !entry.backup.method);
  return entry.reason ?? (isExcluded ? "its unit excludes it" : undefined);
}

function methodOf(known: Known, entry: Entry, merged: readonly Entry[] = []): BackupMethod {
  const { method, snapshots } = entry.backup;
  if (whyExcluded(known, entry) !== undefined) return "none";
  if (method === undefined && snapshots) return "snapshot";
  if (method !== undefined && method !== "freeze") return method;
  return isFrozenForCopy(known.view, entry, merged) ? "freeze" : "stop";
}

function describe(known: Known, map: DataMap, { entry, merged, excluded }: Nested<Entry>): Item {
  const { name, machine, id, path, owner, project, projects, backup } = entry;
  const users = [...new Set([entry, ...merged].flatMap((one) => one.users))];
  const data = { name, machine, ...(path && { path }), ...(excluded.length > 0 && { excluded }) };
  const writing = map.overlapping(data).filter(({ writable }) => writable);
  const writers = new Set(writing.flatMap((one) => (one.relation === "around" ? [] : one.unit)));
  const outerWriters = new Set(writing.flatMap(({ unit }) => (writers.has(unit) ? [] : unit)));
  const reason = whyExcluded(known, entry);
  const { command, unit: file } = (reason === undefined && backup.dump) || {};
  const commands = beforeCommands([entry, ...merged]);
  const chosen = methodOf(known, entry, merged);
  const mustStop =
    databaseFileWriters(known, data).length > 0 ||
    stopsToSave(known, { ...data, ...(owner && { owner }), ...commands });
  const isReadOnly = ![entry, ...merged].some((part) => part.isWritten);
  const isLocalPath = path !== undefined || entry.isOverride;
  // With no writer to pause, the backup of a configuration file need not wait for jobs or deployments.
  const needsNoPause = isLocalPath && isReadOnly && writing.length === 0 && !backup.method;
  let method = chosen === "freeze" && mustStop ? "stop" : chosen;
  if (needsNoPause && (method === "freeze" || method === "stop")) method = "live";
  const couldFreeze =
    method === "stop" &&
    !mustStop &&
    !backup.method &&
    !!project &&
    !owner &&
    canFreeze(known.view, machine);
  // A declaration names the template. Without a container, the files are saved.
  const unit = users.find((one) => one === file || parseUnitName(one).template === file) ?? file;
  return {
    ...data,
    key: keyOf(entry),
    type: entry.type === "volume" ? "volume" : "path",
    machineName: machine && nameOfMachine(known.view, machine),
    users,
    writers: [...writers],
    method,
    ...commands,
    ...(couldFreeze && { couldFreeze }),
    ...(id !== undefined && { id }),
    ...(owner && { owner }),
    ...(reason !== undefined && { reason }),
    ...(unit && command && { dump: { unit, command } }),
    ...(backup.schedule !== undefined && { schedule: backup.schedule }),
    ...(outerWriters.size > 0 && { outerWriters: [...outerWriters] }),
    ...(project !== undefined && { project }),
    ...(project === undefined && projects.length > 0 && { sharedBy: projects }),
    ...(isReadOnly && { isReadOnly }),
    ...(path && entry.isRetired && { isRetiredLink: true }),
    ...(entry.isOverride && { isOverride: true }),
    ...(isPathDeclared(known, entry) && { isPathDeclared: true }),
  };
}

function isPathDeclared(
  { view, models, projects }: Known,
  { name, path, project }: Entry,
): boolean {
  if (path === undefined || project === undefined) return false;
  const declared = declaredPathOf({ view, models, ownership: projects.ownership }, project, name);
  return declared?.source === path;
}
