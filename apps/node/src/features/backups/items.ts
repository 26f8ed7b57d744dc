/**
 * Lists the items of a backup. An item is a volume, a part of one or a path that is saved with one method.
 * `survey` takes the entries of the data layer, merges nested ones that can be saved together, and gives
 * each of the rest its method and its writers.
 *
 * Excluded data is still an item, with the method `none`. Transient data, such as a share or the
 * anonymous volume of a one-off container, is no item, and is listed as omitted.
 */

import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { BackupMethod } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import { parseUnitName } from "@flotilla/units";
import { hostDataOf } from "../../state/data/local-data.js";
import { isDistant } from "../../state/membership/distant.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import { modelOf } from "../../state/placement/ties.js";
import { ONE_OFF_LABEL } from "../../state/runs/launch.js";
import {
  type BeforeCommand,
  beforeCommands,
  canFreeze,
  choiceOf,
  DataMap,
  declaredPathOf,
  type Entry,
  entriesOf,
  hasChoice,
  isFrozenForCopy,
  isGuestPath,
  listUses,
  machineOfData,
  type Nested,
  nest,
  planPause,
  redisOf,
  splitName,
  type Use,
  usesOfUnit,
} from "../data/index.js";
import { ownerOfUnit } from "../projects/index.js";
import { allModels, copyKey, listVolumes } from "../volumes/index.js";
import type { BackupContext } from "./context.js";
import { EXCLUDED_BY_SETTINGS, excludedNames, exclusionOf } from "./exclusions.js";
import { readOnlyPaths } from "./read-only-paths.js";
import { withUploadCopies } from "./upload-copies.js";

/** The key of the cluster's own state among the items. */
export const CLUSTER = "cluster";

const EXCLUDED = "its settings exclude it";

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
  /** The relative paths inside it that belong to other items, or that the settings exclude. */
  readonly excluded?: readonly string[];
  /** The units that write at or inside it. */
  readonly writers: readonly string[];
  /** The units that can write to it through a directory around it. They pause too. */
  readonly outerWriters?: readonly string[];
  /** All projects that write to a path, if they are several. */
  readonly sharedBy?: readonly string[];
  /** Its project only reads it. */
  readonly isReadOnly?: boolean;
  /** It lies directly in /etc, and no file has given it a method. A single file there may be the system's. */
  readonly mayBeSystemFile?: boolean;
  /** It is a linked volume that nothing mounts or declares any more. */
  readonly isRetiredLink?: boolean;
  /** It is a local path that its machine mounts in place of an upload. */
  readonly isOverride?: boolean;
  /** A deployment has stated the `path` of this volume, so it is not only its machine's word. */
  readonly isPathDeclared?: boolean;
  /** Docker has taken over the data of this volume. */
  readonly isOutdated?: boolean;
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
      const project = ownerOfUnit(model.name.name, { view, models, ownership });
      return usesOfUnit({ view, models, ownership }, model, machine, project);
    });
  return survey(known, uses).items.filter(({ type }) => type === "path");
}

/**
 * Returns a test for the keys of volumes that were deleted, which only a command does. Other data that
 * {@link listItems} no longer has may still exist, or may be lost, so its backups must not expire.
 */
export function deletedVolumes(known: Known): (key: string) => boolean {
  if (!known.view.canReadAll()) return () => false;
  const kept = listVolumes(known).filter(({ state }) => state !== "deleting");
  const names = new Set(kept.map(({ name }) => name));
  return (key) => key.startsWith(volumeKey("")) && !names.has(key.split(":")[1] ?? "");
}

/**
 * Lists the uses of data, and adds a retired one for each recorded path whose units are gone. A declaration
 * that was imported while its project was down lacks the machines of its paths, so only the record has them.
 */
function allUses({ view, models, projects: { ownership } }: Known): Use[] {
  const recorded = [...view.records.backupItem.values()].flatMap(({ value }): Use[] => {
    if (value.path === undefined || value.path.units.some((unit) => view.units.has(unit)))
      return [];
    const { name, machine, project } = value.path;
    if (!ownership.project(project) || view.records.member.get(machine)?.value.removed) return [];
    return [{ type: "path", name, machine, project, writable: true, isRetired: true, backup: {} }];
  });
  return [...withUploadCopies(listUses({ view, models, ownership })), ...recorded];
}

/** Divides the volumes, and the other data that `uses` name, into items and omitted data. */
function survey(known: Known, uses: readonly Use[]): { items: Item[]; omitted: Omitted[] } {
  const { view, models, projects } = known;
  const map = new DataMap(known);
  const entries = entriesOf({ view, models, ownership: projects.ownership }, uses)
    .filter((entry) => !isEmptyAnonymousVolume(known, entry))
    .map((entry) => markIfTransient(known, entry))
    .map((entry) => keepIfWritten(known, entry))
    .map((entry) => markIfUnconfirmed(known, entry));
  const nested = nest(entries, map, {
    merges: (outer, inner) => merges(known, outer, inner),
    takes: (_outer, inner) => isLeftOutOfOuter(inner),
  });

  const items = nested
    .filter(({ entry }) => !entry.isTransient)
    .map((lasting) => toItem(known, map, lasting));
  const omitted = nested.flatMap(({ entry }) => toOmitted(known, entry) ?? []);
  return { items, omitted };
}

/** Describes a transient entry, if it has a reason to show. */
function toOmitted({ view }: Known, entry: Entry): Omitted | undefined {
  const { name, machine, users, reason, isTransient } = entry;
  if (!isTransient || !reason) return undefined;

  const type = entry.type === "volume" ? "volume" : "path";
  return { type, name, users, reason, machineName: machine && nameOfMachine(view, machine) };
}

/**
 * Tells whether an entry is an anonymous volume with nothing to save. Images declare many of those.
 * It does not count as empty if a `before` command or a Redis may fill it during the backup.
 */
function isEmptyAnonymousVolume(
  { view }: Known,
  { name, id = "", machine, owner, backup }: Entry,
): boolean {
  if (!owner || backup.before || redisOf(view, machine, owner.unit)?.keepsKeys) return false;
  return view.records.volumeCopy.get(copyKey({ name, id }, machine))?.value.empty === true;
}

/**
 * Marks an anonymous volume as transient if its container is gone or is a one-off. Such a volume can be
 * restored only for its unit, and a backup would have to wait for a one-off to end.
 */
function markIfTransient({ view, models }: Known, entry: Entry): Entry {
  if (entry.owner === undefined || entry.reason !== undefined) return entry;
  const model = modelOf(entry.owner.unit, view, models);
  if (model !== undefined && !(ONE_OFF_LABEL in (model.container?.labels ?? {}))) return entry;
  const reason = model ? "it belongs to a one-off container" : "its container was removed";
  return { ...entry, reason, isTransient: true };
}

/**
 * Leaves out a volume that only a distant machine's own report puts there. Saving it would give that machine
 * the credentials of the repository.
 */
function markIfUnconfirmed({ view }: Known, entry: Entry): Entry {
  const { type, name, machine, owner, reason } = entry;
  if (type !== "volume" || reason !== undefined || !isDistant(view, machine)) return entry;
  const home = owner
    ? machineOfData(view, owner.unit)
    : view.records.volume.get(splitName(name)[0])?.value.machine;
  if (home === machine) return entry;
  return {
    ...entry,
    reason: "the cluster has not put it on its distant machine",
    isTransient: true,
  };
}

/**
 * Makes an application's path below /etc or /tmp last, although the data layer takes it for transient. An
 * excluded one stays transient, so that a restored cluster does not wait for it.
 */
function keepIfWritten({ view }: Known, entry: Entry): Entry {
  const { reason: _reason, isTransient, ...lasting } = entry;
  const { type, name, machine, isWritten, backup } = entry;
  if (!isTransient || type !== "path" || machine === "" || !isWritten) return entry;
  if (!isGuestPath(name)) return { ...entry, reason: "it belongs to the machine's system" };
  if (backup.method === "none") return { ...entry, reason: EXCLUDED };

  const { specialFiles = [] } = view.records.dataPlaces.get(machine)?.value ?? {};
  return specialFiles.includes(name)
    ? { ...entry, reason: "it is a socket, pipe or device" }
    : lasting;
}

/**
 * Tells whether `inner` is saved in the item of `outer`. That requires its name to lie below the other's,
 * as with `data/www` and `data`, or `/srv/www` and `/srv`. So a whole volume never merges, nor does a path
 * that is inside only through a link: a restored cluster needs each under its own name.
 */
function merges(known: Known, outer: Entry, inner: Entry): boolean {
  if (outer.type !== inner.type || outer.reason !== undefined) return false;
  if (outer.name === inner.name || !isWithin(inner.name, outer.name)) return false;

  // A path that is no longer used becomes ordinary files of the path around it.
  const method = preferredMethod(known, outer);
  const savesFiles = method !== "none" && method !== "dump";
  if (savesFiles && inner.isRetired && inner.type === "path") return true;

  // Other data must belong to the same projects, and have no settings that differ.
  if (!isDeepStrictEqual(outer.projects, inner.projects)) return false;
  if (savesFiles && !hasChoice(inner.backup)) return true;
  return (
    method === preferredMethod(known, inner) &&
    isDeepStrictEqual(choiceOf(outer.backup), choiceOf(inner.backup))
  );
}

/** Tells whether the items around an entry that has not merged leave its files out. */
function isLeftOutOfOuter({ name, isWritten, isRetired, reason }: Entry): boolean {
  if (reason !== undefined) return false;

  // A part of a volume has settings of its own even if it is only read.
  const [, subpath] = splitName(name);
  return subpath !== "" || (isWritten && !isRetired);
}

function keyOf({ type, name, machine }: Entry): string {
  return type === "volume" ? volumeKey(name) : pathKey(machine, name);
}

/** Returns why an entry is not saved, if it is not. An exclusion outlasts the units that set it. */
function whyExcluded({ view, projects }: Known, entry: Entry): string | undefined {
  const source = projects.ownership.copy(entry.project ?? "")?.from;
  if (source !== undefined) return `it is a copy of project ${source}`;
  const wasExcluded =
    entry.users.length === 0 && view.records.backupItem.get(keyOf(entry))?.value.excluded;
  const isExcluded = entry.backup.method === "none" || (wasExcluded && !entry.backup.method);
  return entry.reason ?? (isExcluded ? EXCLUDED : undefined);
}

/** Returns the method that an entry's settings ask for. {@link toItem} adjusts it to the writers. */
function preferredMethod(known: Known, entry: Entry, merged: readonly Entry[] = []): BackupMethod {
  const { method, snapshots } = entry.backup;
  if (whyExcluded(known, entry) !== undefined) return "none";
  if (method === undefined && snapshots) return "snapshot";
  if (method !== undefined && method !== "freeze") return method;
  return isFrozenForCopy(known.view, entry, merged) ? "freeze" : "stop";
}

/** Builds the item of an entry and of those that have merged into it. */
function toItem(known: Known, map: DataMap, nested: Nested<Entry>): Item {
  const { entry, merged } = nested;
  const { name, machine, id, path, owner, project, projects, backup } = entry;
  const members = [entry, ...merged];
  const exclusion = exclusionOf(map, entry, excludedNames(known.view));
  const excluded = [...new Set([...nested.excluded, ...exclusion.subpaths])];
  const data = { name, machine, ...(path && { path }), ...(excluded.length > 0 && { excluded }) };

  // Find the units that mount it, and those that can change it.
  const users = [...new Set(members.flatMap((member) => member.users))];
  const writableMounts = map.overlapping(data).filter(({ writable }) => writable);
  const innerMounts = writableMounts.filter(({ relation }) => relation !== "around");
  const writers = new Set(innerMounts.map(({ unit }) => unit));
  const outerMounts = writableMounts.filter(({ unit }) => !writers.has(unit));
  const outerWriters = new Set(outerMounts.map(({ unit }) => unit));

  // Stop the writers if a freeze could miss data: that of a database file, or the keys of a Redis.
  const commands = beforeCommands(members);
  let method = exclusion.isWhole ? "none" : preferredMethod(known, entry, merged);
  const choice = planPause(
    known,
    { ...data, ...(owner && { owner }), ...commands },
    method === "freeze",
  );
  if (method === "freeze") method = choice.pause;

  // Save a local path live if it has no writer, so that it need not wait for jobs or deployments.
  const isReadOnly = !members.some((member) => member.isWritten);
  const isLocalPath = path !== undefined || entry.isOverride;
  const needsNoPause = isLocalPath && isReadOnly && writableMounts.length === 0 && !backup.method;
  if (needsNoPause && (method === "freeze" || method === "stop")) method = "live";

  const couldFreeze =
    method === "stop" &&
    choice.reason === "settings" &&
    !backup.method &&
    !!project &&
    !owner &&
    canFreeze(known.view, machine);
  const mayBeSystemFile = posix.dirname(name) === "/etc" && !backup.method && !entry.isOverride;
  const reason =
    whyExcluded(known, entry) ?? (exclusion.isWhole ? EXCLUDED_BY_SETTINGS : undefined);
  const dump = reason === undefined ? dumpOf(entry, users) : undefined;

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
    ...(dump && { dump }),
    ...(backup.schedule !== undefined && { schedule: backup.schedule }),
    ...(outerWriters.size > 0 && { outerWriters: [...outerWriters] }),
    ...(project !== undefined && { project }),
    ...(project === undefined && projects.length > 0 && { sharedBy: projects }),
    ...(isReadOnly && { isReadOnly }),
    ...(mayBeSystemFile && { mayBeSystemFile }),
    ...(path && entry.isRetired && { isRetiredLink: true }),
    ...(entry.isOverride && { isOverride: true }),
    ...(isPathDeclared(known, entry) && { isPathDeclared: true }),
    ...(isOutdated(known, entry) && { isOutdated: true }),
  };
}

/** Returns an entry's dump command, and the unit that runs it. */
function dumpOf({ backup }: Entry, users: readonly string[]): Item["dump"] {
  if (backup.dump === undefined) return undefined;
  const { command, unit: declared } = backup.dump;

  // A declaration names the template, so look for an instance. Without one, the files are saved.
  const container = users.find(
    (user) => user === declared || parseUnitName(user).template === declared,
  );
  const unit = container ?? declared;
  return unit && command ? { unit, command } : undefined;
}

function isOutdated({ view }: Known, { name, id = "", machine }: Entry): boolean {
  const key = copyKey({ name: splitName(name)[0], id }, machine);
  return view.records.volumeCopy.get(key)?.value.outdatedAt !== undefined;
}

function isPathDeclared(
  { view, models, projects }: Known,
  { name, path, project }: Entry,
): boolean {
  if (path === undefined || project === undefined) return false;
  const declared = declaredPathOf({ view, models, ownership: projects.ownership }, project, name);
  return declared?.source === path;
}
