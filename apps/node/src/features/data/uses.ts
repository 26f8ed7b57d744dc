import { posix } from "node:path";
import { isUploadSource, withoutUnitPrefix } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import { sourceOnMachine } from "../../state/data/system-directories.js";
import { ONE_OFF_LABEL } from "../../state/runs/launch.js";
import type { FeatureContext } from "../feature.js";
import {
  backupOfMount,
  backupOfPath,
  type DataEntry,
  declarationOf,
  listData,
  type Ownership,
  type ProjectDatum,
  shareName,
  UPLOADS_DIRECTORY,
} from "../projects/index.js";
import { allModels } from "../volumes/index.js";
import { DataMap, isHostPath, machineOfData } from "./map.js";
import { overridesOfProject } from "./overrides.js";

/** A manager's view of the cluster. */
export interface Known extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
}

/** One statement that data is mounted, by a project's declaration or by a unit's file. */
export interface Use {
  readonly type: "volume" | "path" | "upload" | "share";
  /** The volume, the path, or `SERVICE:TARGET`. */
  readonly name: string;
  readonly subpath?: string | undefined;
  /** Where a path is: empty for every machine, and undefined if its unit has none. */
  readonly machine?: string | undefined;
  readonly project: string | undefined;
  /** Absent in a declaration. */
  readonly unit?: string;
  readonly writable: boolean;
  /** The volume is a tmpfs. */
  readonly isInMemory?: boolean;
  /** It only remembers that the data was mounted. Any other use takes its place. */
  readonly isRetired?: boolean;
  /** The path is mounted in place of an upload. It is data even if it is only read. */
  readonly isOverride?: boolean;
  /** The path of the container's copy of an upload, if it keeps its writes on one known machine. */
  readonly copy?: string;
  readonly backup: DataEntry["backup"];
  readonly pause?: DataEntry["pause"];
}

/** Devices, sockets, and the directories that are recreated for each start of a unit. */
const NO_FILES = /^(?:\/(?:dev|proc|run|sys|var\/run)|%[tTCEV])(?:\/|$)/;

/** Lists the uses of all projects' declarations, which outlast their units, and then those of all units. */
export function listUses(known: Known): Use[] {
  const { view } = known;
  const map = new DataMap(known);
  const declared = [...view.records.project.keys()].flatMap((project) =>
    usesOfProject(known, project),
  );
  const ofUnits = allModels(known).flatMap((model) => {
    const unit = model.name.name;
    const machine = model.fleet.global ? "" : machineOfData(view, unit);
    return usesOfUnit(known, model, machine, map.projectOf(unit));
  });
  return [...declared, ...ofUnits];
}

/** Lists the uses of one unit, which the cluster need not have. */
export function usesOfUnit(
  known: Known,
  model: UnitModel,
  machine: string | undefined,
  project: string | undefined,
): Use[] {
  return new DataMap(known).declaredMounts(model, machine).flatMap((mount): Use[] => {
    const { source, subpath, destination, writable } = mount;
    const backup = backupOfMount(model, source, destination);
    const use = { project, unit: model.name.name, writable, backup };
    if (mount.isOverride)
      return [{ ...use, type: "path", name: source, machine, isOverride: true }];
    if (source.startsWith(shareName("")))
      return writable ? [{ ...use, type: "share", name: source }] : [];
    if (!isHostPath(source)) {
      const volumes = model.container?.volumes ?? [];
      const isInMemory = volumes.some(({ name, tmpfs }) => name === source && tmpfs !== undefined);
      return [{ ...use, type: "volume", name: source, subpath, isInMemory }];
    }
    if (!isUploadSource(source)) {
      const chosen =
        project === undefined
          ? backup
          : backupOfPath({ project, unit: use.unit, path: source }, backup, known);
      return usesOfPath(source, [{ ...use, backup: chosen, machine }]);
    }

    if (!writable) return [];
    const { prefix } = model.name;
    const service = project === undefined ? prefix : withoutUnitPrefix(project, prefix);
    // A container without a machine is expected on the one that has its override.
    const overrides = machine === undefined && project ? overridesOfProject(known, project) : [];
    if (overrides.some((other) => other.service === service && other.target === destination))
      return [];
    const isOneOff = ONE_OFF_LABEL in (model.container?.labels ?? {});
    const isKept = !!machine && source.startsWith(UPLOADS_DIRECTORY) && !isOneOff;
    const name = `${service}:${destination}`;
    return [{ ...use, type: "upload", name, ...(isKept && { machine, copy: source }) }];
  });
}

/** Returns the local path that a project's last `up` has stated for one of its volumes. */
export function declaredPathOf(known: Known, project: string, volume: string): DataEntry["local"] {
  const { data } = declarationOf(project, known);
  const entries = data.filter(({ source }) => source.type === "local" && source.name === volume);
  const paths = entries.flatMap((entry) => entry.local ?? []);
  // The others are subpaths of the shortest.
  return paths.sort((a, b) => a.source.length - b.source.length)[0];
}

/** Lists the uses that a project has declared. An override takes the place of its upload. */
function usesOfProject(known: Known, project: string): Use[] {
  const overrides = overridesOfProject(known, project);
  const ofOverrides = overrides.map(
    ({ source, machine, readOnly }): Use => ({
      type: "path",
      name: source,
      machine,
      project,
      writable: !readOnly,
      isOverride: true,
      backup: {},
      pause: "freeze",
    }),
  );

  const overridden = new Set(overrides.map(({ service, target }) => `${service}:${target}`));
  const ofData = listData(project, known)
    .flatMap((datum) => usesOfDatum(known, project, datum))
    .filter((use) => !overridden.has(use.name));
  return [...ofData, ...ofOverrides];
}

function usesOfDatum({ view }: Known, project: string, datum: ProjectDatum): Use[] {
  const { source, name, subpath, mounts, backup, pause, state } = datum;
  const isRetired = state === "retired";
  const writable = mounts.some((mount) => mount.writable);
  const use = { project, writable, isRetired, backup, pause };
  switch (source.type) {
    case "path": {
      const machines = source.machines.filter((id) => !view.records.member.get(id)?.value.removed);
      // Only a path that was written has machines.
      return machines.flatMap((machine) =>
        usesOfPath(sourceOnMachine(view, machine, name), [
          { ...use, machine, writable: writable || isRetired },
        ]),
      );
    }
    case "upload":
      return writable ? [{ ...use, type: "upload", name }] : [];
    case "anonymous":
      return datum.volumes.map((volume) => ({ ...use, type: "volume", name: volume.name }));
    case "share":
      return writable ? [{ ...use, type: "share", name }] : [];
    default:
      return [{ ...use, type: "volume", name, subpath, isInMemory: source.type === "tmpfs" }];
  }
}

/** Returns the uses that make a host path data: those that write to it, or ask for backups of it. */
function usesOfPath(path: string, uses: readonly Omit<Use, "type" | "name">[]): Use[] {
  if (NO_FILES.test(path)) return [];
  const name = path.startsWith("/") ? posix.resolve(path) : path;
  return uses
    .filter(({ writable, backup }) => writable || (backup.method ?? "none") !== "none")
    .map((use) => ({ ...use, type: "path", name }));
}
