import { posix } from "node:path";
import type { PostBackupRestore } from "@flotilla/client";
import { isWithin, shellWord } from "@flotilla/internal";
import { volumeSuffix } from "@flotilla/internal/compose";
import { isVolumeName } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { below, DataMap, splitName, subpathIn } from "../../data/index.js";
import { conflict, findVolume } from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import type { Item } from "../items.js";
import type { Source } from "../layers.js";
import type { Notices } from "../notices.js";
import { type Skipped, skipNotices, unsavedNotices } from "./restore-gaps.js";

/** A snapshot that a request names, and the data that it replaces. */
export interface Selected<S> extends Pick<Item, "type" | "name"> {
  readonly snapshot: S;
  /** The item of the whole volume or path. */
  readonly item: Item | undefined;
  readonly home: string | undefined;
  /** The snapshot has only this subpath of the volume. */
  readonly part?: string;
  /** The relative paths in the snapshot's own data that belong to other items now. */
  readonly excluded: readonly string[];
}

/** The data that a name stands for. */
export interface Named {
  readonly name: string;
  /** The name is that of this relative path inside the data. */
  readonly only?: string;
}

/** Finds the innermost item around a path, which is absolute or begins with a volume's name. */
export function resolveName(known: BackupContext, items: readonly Item[], given: string): Named {
  const name = posix.normalize(given).replace(/(?<=.)\/$/, "");
  if (!name.includes("/") || items.some((one) => one.name === name)) return { name };
  const map = new DataMap(known);
  const around = items.flatMap((item) => {
    const [, subpath] = splitName(item.name);
    const paths = [item.name, map.placeOf(item).path, item.path && below(item.path, subpath)];
    const root = paths.find((path) => path && isWithin(name, path));
    const isData = item.machine !== "" && item.name !== "/";
    return root && isData ? { item, only: subpathIn(root, name) } : [];
  });
  // The files of a directory that one project only reads are another's.
  const rank = ({ item, only }: (typeof around)[number]): number =>
    only.length + (item.isReadOnly ? name.length : 0);
  const [best, ...others] = around.sort((a, b) => rank(a) - rank(b));
  if (best === undefined) return { name };
  const rival = others.find(
    (one) =>
      rank(one) === rank(best) &&
      one.item.machine !== best.item.machine &&
      one.item.name !== best.item.name,
  );
  if (rival === undefined) return { name: best.item.name, ...(best.only && { only: best.only }) };
  const choices = [best, rival].map(
    ({ item, only }) => `${below(item.name, only)} on ${item.machineName}`,
  );
  throw new NodeError("bad-request", `several machines have ${given}`, {
    hint: `name one of these instead: ${choices.join(", ")}`,
  });
}

/** Tells whether a request by name is for this data. The name of a volume stands for all of its parts. */
export function isNamed(name: string, wanted: string | undefined): boolean {
  return name === wanted || splitName(name)[0] === wanted;
}

/** Tells whether an item is a project's own, or one that it shares. */
export function isOfProject({ project, sharedBy = [] }: Item, name: string | undefined): boolean {
  return name !== undefined && (project === name || sharedBy.includes(name));
}

/** Finds the snapshots that a request names, and the data that each one replaces. */
export function select<S extends Source>(
  known: BackupContext,
  items: readonly Item[],
  snapshots: readonly S[],
  request: PostBackupRestore,
  notices: Notices,
): Selected<S>[] {
  const { volume, project, as } = request;
  const selected: Selected<S>[] = [];
  const skipped: Skipped[] = [];
  for (const snapshot of snapshots) {
    const original = snapshot.volume ?? snapshot.path;
    if (original === undefined || (project === undefined && !isNamed(original, volume))) continue;
    const present = itemOf(known, items, snapshot);
    const [whole, part] = splitName(original);
    // A part that no longer has an item comes back with the snapshot around it.
    if (part !== "" && present === undefined) continue;
    const owners = project === undefined ? [] : ownersOf(known, snapshot, present, project);
    if (project !== undefined && !owners.includes(project)) continue;
    const type = snapshot.volume === undefined ? "path" : "volume";
    const suffix = project === undefined ? "" : volumeSuffix(project, whole);
    const name = as === undefined ? whole : as + suffix;
    const outer = part === "" ? present : items.find((one) => one.name === whole);
    // A restore into another project replaces that project's own volumes, as one into its source does.
    const isTarget =
      as !== undefined &&
      project !== undefined &&
      known.projects.ownership.ownerOf("volume", name) === as;
    const target = isTarget ? items.find((one) => one.name === name) : undefined;
    const item = as === undefined ? outer : target;
    const refusal =
      original === volume
        ? undefined
        : (whyLeftAlone(snapshot, present, owners, request) ??
          whyNotCopied(present, target, request));
    const skip = (error: NodeError): void =>
      void skipped.push({ name: original, time: snapshot.time, item: present, error });
    if (refusal !== undefined) skip(refusal);
    else if (snapshot.method === "dump") {
      const option = request.backup === undefined ? "" : ` --backup ${shellWord(request.backup)}`;
      const hint = `flotilla backup dump ${shellWord(original)}${option} prints it`;
      skip(new NodeError("bad-request", `the backup of ${original} is a dump`, { hint }));
    } else if (as !== undefined && (type === "path" || suffix === undefined)) {
      skip(new NodeError("bad-request", `${original} cannot get another name`));
    } else if (type === "volume" && !isVolumeName(name)) {
      throw new NodeError("bad-request", `invalid volume name ${JSON.stringify(name)}`);
    } else if (as !== undefined && !isTarget && findVolume(known, name) !== undefined) {
      const foreign = project === undefined ? "" : `, and does not belong to project ${as}`;
      throw conflict(`volume ${name} exists already${foreign}`, "choose another name");
    } else if (as === undefined && !item && (type === "path" || name.startsWith("anon-"))) {
      // The repository is no authority for paths, because workers write to it.
      const hint = "deploy its unit first; if that unit has no machine, give one with --machine";
      skip(new NodeError("not-found", `no unit mounts ${name}`, { hint }));
    } else {
      const home = item?.machine ?? known.view.records.volume.get(name)?.value.machine;
      selected.push({ snapshot, type, name, item, home, part, excluded: present?.excluded ?? [] });
    }
  }
  if (selected.length > 0) {
    const newest = Math.max(...selected.map(({ snapshot }) => snapshot.time));
    const own = items.filter((one) => isOfProject(one, project));
    notices.add(...skipNotices(known, skipped, newest), ...unsavedNotices(known, own, snapshots));
    return selected;
  }
  const what = project === undefined ? volume : `project ${project}`;
  const hint = "flotilla backup ls --fields id,time,items lists what the backups have";
  const subject = project === undefined && !volume?.startsWith("/") ? `volume ${what}` : what;
  throw (
    skipped[0]?.error ?? new NodeError("not-found", `there is no backup of ${subject}`, { hint })
  );
}

/** Returns why data is restored only if the request names it, and not with its project or its volume. */
function whyLeftAlone(
  { volume, path = "", file }: Source,
  present: Item | undefined,
  owners: readonly (string | undefined)[],
  { project, as }: PostBackupRestore,
): NodeError | undefined {
  const name = volume ?? path;
  const instead = project === undefined ? "name it" : "name it in place of --project";
  // Only its unit gives an anonymous volume an owner. One without a unit is refused later.
  const isUnmounted = as === undefined && !present && name.startsWith("anon-");
  if (!isUnmounted && owners.some((one) => one !== project)) {
    const message = `${name} or its backup does not belong to project ${project}`;
    return conflict(message, `to restore it anyway, ${instead}`);
  }
  if (as !== undefined || present === undefined) return undefined;
  // Its last backup is from before the exclusion, and may be years old.
  if (present.method === "none") {
    return conflict(
      `${name} is excluded from backups`,
      `to restore its last backup anyway, ${instead}`,
    );
  }
  if (present.mayBeSystemFile && file !== undefined) {
    const message = `${name} may belong to the machine's system`;
    return conflict(message, `to restore it anyway, ${instead}`);
  }
  const isWritten = present.writers.length > 0 || present.outerWriters !== undefined;
  if (project === undefined || !present.isReadOnly || !present.path || !isWritten) return undefined;
  const message = `project ${project} only reads ${name}, and others write to it`;
  return conflict(message, `to restore it anyway, ${instead}`);
}

/** Returns why a path that is in place is not restored into another project, whose data is `target`. */
function whyNotCopied(
  source: Item | undefined,
  target: Item | undefined,
  { project, as }: PostBackupRestore,
): NodeError | undefined {
  if (project === undefined || as === undefined || source?.path === undefined) return undefined;
  if (as !== project && target?.path === source.path && target.machine === source.machine) {
    const message = `projects ${project} and ${as} both use ${source.path}`;
    return conflict(message, `deploy ${as} from a folder of its own`);
  }
  // The other project's folder has its own configuration.
  const hasManagedVolume = target !== undefined && target.path === undefined;
  if (!source.isReadOnly || hasManagedVolume) return undefined;
  const message = `project ${project} only reads ${source.path}`;
  return conflict(message, `copy it yourself if project ${as} needs the same files`);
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
  wanted: string,
): (string | undefined)[] {
  if (item?.sharedBy?.includes(wanted)) return [wanted];
  if (item === undefined && volume === undefined) return [project];
  const owner = item ? item.project : known.projects.ownership.ownerOf("volume", volume!);
  if (item === undefined && !findVolume(known, volume!))
    return [format ? project : (owner ?? project)];
  return format === undefined || project === undefined ? [owner] : [owner, project];
}
