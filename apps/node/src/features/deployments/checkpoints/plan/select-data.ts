import type { OmittedData } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { factsOf } from "../../../../state/units/definitions.js";
import { withContainers } from "../../../../state/units/pods.js";
import {
  beforeCommands,
  below,
  type Coordinator,
  DataMap,
  type DataRef,
  type Entry,
  entriesOf,
  hasChoice,
  isFrozenForCopy,
  listUses,
  machineOfData,
  nest,
  type Part,
  planPause,
  relationOf,
  splitName,
  subpathIn,
  type Use,
  usesOfUnit,
} from "../../../data/index.js";
import type { FeatureContext } from "../../../feature.js";
import type { Projects, StoredRevision } from "../../../projects/index.js";
import type { ProjectReader } from "../../plan/project-reader.js";
import type { Wanted } from "../../plan/wanted.js";
import { isLeftOut, LEFT_OUT } from "./leave-out.js";
import { type OtherWriter, OtherWriters, sharedReason } from "./other-writers.js";
import { covering, partOf } from "./parts.js";

/** The parts of the daemon that the plans of checkpoints use. */
export interface PlanOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {
  readonly reader: ProjectReader;
  /** The caller is not limited to the project, so the plan may name and restart other units. */
  readonly seesAll?: boolean;
}

/** The parts of the daemon that plan a new checkpoint. */
export interface CaptureOptions extends PlanOptions {
  readonly coordinator: Pick<Coordinator, "check">;
}

/** Data that a checkpoint leaves out. */
export type Left = DataRef &
  OmittedData &
  Partial<Pick<Entry, "type" | "users" | "isWritten">> & {
    /** Present if it is left out because of this writer. */
    readonly sharedWith?: OtherWriter;
  };

/** The data of a project. */
export interface Selection {
  readonly parts: Part[];
  readonly omitted: Left[];
  readonly writers: OtherWriters;
}

/** How to select data. */
export interface SelectionRules {
  /** The data with `checkpoint: false`. */
  readonly exclude?: readonly string[];
  /** The data with `checkpoint: true`. It is kept even if others write to it. */
  readonly include?: readonly string[];
  /** The data that the request leaves out, with all that lies in it. */
  readonly leaveOut?: readonly string[];
  /** The services that are about to run. They may get data that no deployed unit has. */
  readonly incoming?: readonly Wanted[];
  /** The newest revision. Its containers' data counts even after `down` has removed them. */
  readonly last?: StoredRevision | undefined;
  /**
   * Selects for a copy of the project. Writers are frozen, so that they keep their connections. Each volume
   * is a part by itself, even a directory that is only read, to which a copy has no other access.
   */
  readonly isForCopy?: boolean;
}

/** An entry or an opt-out. Without a reason it is kept, and otherwise listed if it is the project's. */
interface Candidate extends DataRef {
  readonly entry?: Entry;
  readonly reason?: string;
  readonly sharedWith?: OtherWriter;
  readonly isOwn: boolean;
  /** Its files are no part of the data around it. */
  readonly takesFiles: boolean;
}

const OPTED_OUT = "it has checkpoint: false";

/** The reason for which a checkpoint leaves out a path that only the user changes. */
export const READ_ONLY = "no container writes to it";

/** The reason for which it leaves out a path that neither a deployed nor an incoming service mounts. */
export const UNMOUNTED = "no service mounts it any more";

/** Lists the volumes and host paths that a checkpoint of a project holds, and those that it does not. */
export function selectData(
  project: string,
  rules: SelectionRules,
  options: PlanOptions,
): Selection {
  const { exclude = [], include = [], leaveOut = [], isForCopy = false } = rules;
  const { uses, containers } = usesAround(project, rules, options);
  const map = new DataMap(options);
  const entries = entriesOf(options, uses);
  const ownUses = uses.filter((use) => use.project === project && !use.isRetired);
  const writers = new OtherWriters(project, uses, options);
  const isIncluded = (data: DataRef): boolean => include.some((name) => covers(name, data, map));
  // A copy changes none of its source's data, so it takes shared data too.
  const sharersOf = (data: DataRef): OtherWriter[] =>
    isForCopy ? [] : writers.of(data).filter((writer) => !writer.isSweeping);

  // Decide for each entry of the cluster whether the checkpoint keeps it.
  const wholeEntries = entries.filter((entry) => !isSubpath(entry));
  const candidates = wholeEntries.map((entry): Candidate => {
    const { reason: unfit, ...data } = entry;
    const { name, path = name, projects, isWritten, isRetired } = entry;
    const isOwn = isUsedBy(project, entry, ownUses, containers);
    const isOptedOut = isOwn && (exclude.includes(name) || exclude.includes(path));
    const isForeign = !projects.includes(project) && isWritten && !isRetired && !unfit;
    const reason = isOptedOut ? OPTED_OUT : whyNotKept(project, entry, isOwn, isForCopy);
    const takesFiles = isOptedOut || (isForeign && !isIncluded(entry));
    const candidate = { ...data, entry, isOwn, takesFiles };
    if (reason !== undefined) return { ...candidate, reason };
    if (isLeftOut(entry, leaveOut, map))
      return { ...candidate, reason: LEFT_OUT, takesFiles: true };

    const sharedWith = sharersOf(entry).find((writer) => writer.relation !== "inside");
    if (sharedWith === undefined || isIncluded(entry)) return candidate;
    return { ...candidate, reason: sharedReason(sharedWith), sharedWith, takesFiles: true };
  });

  // Find the paths inside the kept data that are left out of it.
  const kept = candidates.filter(({ reason }) => reason === undefined);
  const sharedInside = kept.flatMap((outer) =>
    sharersOf(outer)
      .filter((writer) => writer.relation === "inside")
      .map((writer) => sharedPath(writer, map.placeOf(outer).machine))
      .filter((path) => !isIncluded(path)),
  );
  const innerPaths = [
    ...optOuts(exclude, OPTED_OUT, kept),
    ...optOuts(leaveOut, LEFT_OUT, kept),
    ...sharedInside,
  ];

  // Kept data inside other kept data becomes one part with it.
  const nested = nest([...candidates, ...innerPaths], map, {
    merges: (outer, inner) => !isForCopy && !outer.reason && !inner.reason,
    takes: (_, inner) => inner.takesFiles,
  });

  // A volume is captured whole, so the settings of its subpaths apply to all of it.
  const subpaths = entries
    .filter(isSubpath)
    .filter(({ backup }) => hasChoice(backup) || backup.before);
  const parts = nested.flatMap(({ entry: { entry, reason }, merged, excluded }) => {
    if (entry === undefined || reason !== undefined) return [];
    const inner = [
      ...merged.flatMap((candidate) => candidate.entry ?? []),
      ...subpaths.filter((subpath) => map.contains({ ...entry, excluded }, subpath)),
    ];
    const only = isForCopy ? undefined : writablePaths(entry, merged, ownUses, map);
    const scope = {
      ...beforeCommands([entry, ...inner]),
      ...(excluded.length > 0 && { excluded }),
      ...(only && { only }),
    };

    const data = { ...entry, ...scope };
    const mayFreeze = isForCopy || isFrozenForCopy(options.view, entry, inner);
    const { pause } = planPause(options, data, mayFreeze);
    const part = { ...partOf(entry, pause === "freeze", options), ...scope };
    const mergedNames = merged.map(({ name }) => name);
    return covering(part, mergedNames);
  });

  const listed = candidates.flatMap(({ entry, isOwn, reason, sharedWith }) =>
    entry && isOwn && reason ? { ...entry, reason, ...(sharedWith && { sharedWith }) } : [],
  );
  return { parts, omitted: withInner(listed, parts, innerPaths, map), writers };
}

/** Tells whether a setting's volume or path is the place of some data, or lies around it. */
function covers(name: string, data: DataRef, map: DataMap): boolean {
  const place = map.placeOf(data);
  const named = name.startsWith("/") ? { name, machine: place.machine } : { name };
  const relation = relationOf(map.placeOf(named), place);
  return relation === "at" || relation === "around";
}

function sharedPath(writer: OtherWriter, machine: string): Candidate {
  const reason = sharedReason(writer);
  return { name: writer.folder, machine, reason, isOwn: false, takesFiles: true };
}

/** Tells whether a project owns or mounts an entry. `uses` and `containers` are the project's. */
function isUsedBy(
  project: string,
  entry: Entry,
  uses: readonly Use[],
  containers: ReadonlyMap<string, UnitModel>,
): boolean {
  if (entry.owner !== undefined) {
    const container = containers.get(entry.owner.unit);
    return container !== undefined && (entry.reason === undefined || container.fleet.global);
  }
  const isOwner = entry.projects.includes(project);
  if (entry.type === "volume") return isOwner || uses.some((use) => use.name === entry.name);
  return isOwner && !entry.isRetired;
}

/**
 * Returns the relative paths that a project can write to in a directory that is in place, if it only reads
 * others. With `.:/app:ro` and `./data:/data`, a rollback must not undo the user's edits outside `data`.
 */
function writablePaths(
  entry: Entry,
  merged: readonly DataRef[],
  uses: readonly Use[],
  map: DataMap,
): string[] | undefined {
  if (entry.path === undefined) return undefined;
  const root = map.placeOf(entry).path;
  const mounts = uses.filter((use) => use.name === entry.name);
  const written = [
    ...mounts.filter((use) => use.writable).map((use) => use.subpath ?? ""),
    ...merged.map((inner) => subpathIn(root, map.placeOf(inner).path)),
  ];
  const isWritten = ({ subpath = "" }: Use): boolean =>
    written.some((path) => isWithin(subpath, path));
  return written.length === 0 || mounts.every(isWritten) ? undefined : [...new Set(written)];
}

/**
 * Lists the uses of data in the whole cluster, and the project's containers by name. Both include the
 * containers that `down` has removed and those that are about to run, but no one-off or surge container.
 */
function usesAround(
  project: string,
  { incoming = [], last }: SelectionRules,
  options: PlanOptions,
): { readonly uses: Use[]; readonly containers: ReadonlyMap<string, UnitModel> } {
  const units = new Map(options.reader.units(project).map((unit) => [unit.name, unit]));
  const isTemporary = (name = ""): boolean => {
    const { role } = units.get(name) ?? {};
    return role === "one-off" || role === "extra";
  };

  const former = (last?.groups ?? [])
    .flatMap((group) => containersOf(group.definition, Object.keys(group.units)))
    .filter(({ name }) => !units.has(name.name));
  const coming = incoming.flatMap(({ definition, instances }) =>
    containersOf(definition, instances),
  );

  const placeOf = ({ name, fleet }: UnitModel): string | undefined =>
    fleet.global ? "" : machineOfData(options.view, name.name);
  const uses = [
    ...listUses(options)
      .filter(({ unit }) => !isTemporary(unit))
      .map((use) => (units.has(use.unit ?? "") ? { ...use, project } : use)),
    ...former.flatMap((model) => usesOfUnit(options, model, placeOf(model), project)),
    // A path that only an incoming file names may not exist yet.
    ...coming.flatMap((model) =>
      usesOfUnit(options, model, model.fleet.global ? "" : undefined, project),
    ),
  ];

  const deployed = [...units.values()].flatMap(({ name, model }) =>
    isTemporary(name) ? [] : (model ?? []),
  );
  const containers = new Map(
    [...coming, ...former, ...deployed].map((model) => [model.name.name, model]),
  );
  return { uses, containers };
}

function isSubpath({ type, name }: Entry): boolean {
  return type === "volume" && splitName(name)[1] !== "";
}

/** Returns why a checkpoint leaves an entry out, unless it keeps it. */
function whyNotKept(
  project: string,
  entry: Entry,
  isOwn: boolean,
  isForCopy: boolean,
): string | undefined {
  const { type, owner, projects, path, isWritten, reason } = entry;
  if (!isOwn || (type === "volume" && !owner && !projects.includes(project)))
    return "it is external";
  // The user may have renamed or deleted such a path.
  if (path !== undefined && entry.isRetired) return UNMOUNTED;
  // A restore would undo the user's own changes to such a path.
  const isReadOnly = !isWritten && (type === "path" || (path !== undefined && !isForCopy));
  return reason ?? (isReadOnly ? READ_ONLY : undefined);
}

/** Returns the opt-outs that may name a path inside the kept data. */
function optOuts(
  names: readonly string[],
  reason: string,
  kept: readonly Candidate[],
): Candidate[] {
  const machines = new Set(kept.flatMap(({ machine }) => machine ?? []));
  const optedOut = { reason, isOwn: true, takesFiles: true };
  return names.flatMap((name): Candidate[] => {
    if (name.startsWith("/"))
      return [...machines].map((machine) => ({ ...optedOut, name, machine }));
    return name.includes("/") ? [{ ...optedOut, name }] : [];
  });
}

/** Adds the paths that are left out of parts, unless they are listed under another name. */
function withInner(
  listed: readonly Left[],
  parts: readonly Part[],
  innerPaths: readonly Candidate[],
  map: DataMap,
): Left[] {
  const known = new Set(listed.map((data) => map.placeOf(data).path));
  const inner = parts.flatMap((part) =>
    (part.excluded ?? []).flatMap((subpath): Left[] => {
      const data = { name: below(part.name, subpath), machine: part.machine };
      const path = below(map.placeOf(part).path, subpath);
      const cause = innerPaths.find((candidate) => map.placeOf(candidate).path === path);
      const reason = cause?.reason ?? "it is the data of a container outside the project";
      return known.has(path) ? [] : [{ ...data, reason }];
    }),
  );
  return [...new Map([...listed, ...inner].map((data) => [data.name, data])).values()];
}

/** Names the data that a checkpoint lacks only because it is shared, or because the request says so. */
export function leftOutNames(omitted: readonly Left[]): string[] {
  const chosen = omitted.filter(({ reason, sharedWith }) => sharedWith || reason === LEFT_OUT);
  return chosen.map(({ name }) => name);
}

/** Returns data that is left out as a plan shows it. */
export function describeOmitted(omitted: readonly OmittedData[]): OmittedData[] {
  return omitted.map(({ name, reason }) => ({ name, reason }));
}

/** Returns the instances of a file, and the containers of those that are pods. */
function containersOf(definition: UnitDefinition, instances: readonly string[]): UnitModel[] {
  return instances.flatMap((instance) => {
    const { model } = factsOf(definition, instance);
    return model === undefined ? [] : withContainers(model);
  });
}
