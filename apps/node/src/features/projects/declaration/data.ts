import { posix } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import { parseUnitName } from "@flotilla/units";
import { listVolumes } from "../../volumes/index.js";
import type { StateSource } from "../revisions/deployed-state.js";
import { containerData, importVolume, pathId } from "./from-units.js";
import { declarationOf } from "./read.js";
import {
  type CaptureMethod,
  type DataEntry,
  type DataId,
  type Declaration,
  dataName,
  type Mount,
  type ServiceSpec,
} from "./records.js";
import { joinedBackup } from "./transitions.js";
import { ownerOfUnit } from "./unit-owner.js";

/** An entry of a project's data, with its settings and with what exists of it. */
export interface ProjectDatum extends DataEntry {
  /** The name of the volume, the path, or `SERVICE:TARGET`. */
  readonly name: string;
  readonly mounts: readonly (Omit<Mount, "data"> & { readonly service: string })[];
  /** The copies of its volume, also orphaned and pending ones. Each container has its own anonymous one. */
  readonly volumes: readonly VolumeInfo[];
  /** It is a named volume that the project does not own. */
  readonly isExternal: boolean;
  /** The names under which a checkpoint policy can exclude it. */
  readonly aliases: readonly string[];
  /** False if it has `checkpoint: false`. */
  readonly checkpoint: boolean;
  /** The method that its file has chosen, or else its default. */
  readonly capture: CaptureMethod;
}

/**
 * Lists a project's data, whether or not it has units: everything that its services mount or have
 * mounted, and the other volumes that it owns, such as those of images and of one-off containers.
 */
export function listData(
  project: string,
  source: StateSource,
  declaration: Declaration = declarationOf(project, source),
): ProjectDatum[] {
  const { services, checkpoints } = declaration.applied;
  const mounts = new Map<DataId, ProjectDatum["mounts"][number][]>();
  for (const { service, mounts: own } of services) {
    for (const { data, ...mount } of own) mounts.getOrInsert(data, []).push({ service, ...mount });
  }
  const entries = new Map(declaration.data.map((entry) => [entry.id, entry]));
  const known = new Set(declaration.data.map((entry) => dataName(entry.source)));
  const volumes = new Map<string, VolumeInfo[]>();
  for (const volume of listVolumes(source).filter(({ state }) => state !== "deleting")) {
    const entry = ownedEntry(project, volume, declaration, source);
    const name = entry ? dataName(entry.source) : volume.name;
    volumes.getOrInsert(name, []).push(volume);
    // The versions of a shared upload have one ID, and the declared one keeps it.
    if (entry && !known.has(name)) entries.set(`${entry.id} ${name}`, entry);
  }
  return [...entries.values()].flatMap((entry) => {
    const name = dataName(entry.source);
    const copies = volumes.get(name) ?? [];
    const isNamed = "name" in entry.source;
    if (isNamed && entry.state === "retired" && copies.length === 0) return [];
    const whole = [name, ...copies.flatMap((copy) => [copy.name, copy.path ?? name])];
    const parts = whole.map((one) => posix.join(one, entry.subpath ?? ""));
    const aliases = [...new Set([...whole, ...parts])];
    const isExternal = isNamed && source.ownership.ownerOf("volume", name) !== project;
    // A grant lets a project mount a volume, but not change how it is backed up.
    const backup = isExternal ? entry.backup : withSettings(entry, services);
    return {
      ...entry,
      backup,
      isExternal,
      name,
      aliases,
      mounts: mounts.get(entry.id) ?? [],
      volumes: copies,
      checkpoint: !aliases.some((alias) => checkpoints.exclude?.includes(alias)),
      capture: backup.method ?? (backup.snapshots ? "snapshot" : entry.pause),
    };
  });
}

/** Returns the volumes that a project owns, each with its units if it is anonymous. */
export function ownedVolumes(project: string, source: StateSource): Map<string, readonly string[]> {
  const owned = listData(project, source).flatMap((one) => (one.isExternal ? [] : one.volumes));
  owned.sort((a, b) => a.name.localeCompare(b.name));
  return new Map(owned.map(({ name, anonymous, units }) => [name, anonymous ? units : []]));
}

/**
 * Adds the settings of a container's service to the choices that its file has for a host path. A declaration
 * knows no machine for a path that is only read or lies below /etc, so its containers must stand for it.
 */
export function backupOfPath(
  {
    project,
    unit,
    path,
  }: { readonly project: string; readonly unit: string; readonly path: string },
  backup: DataEntry["backup"],
  source: StateSource,
): DataEntry["backup"] {
  const own = serviceOf(unit, declarationOf(project, source).applied.services);
  return withSettings({ id: pathId(path), backup }, own ? [own] : []);
}

/** Returns the service of a container. A folder's instance is a service itself, and others have their template's. */
function serviceOf(unit: string, services: readonly ServiceSpec[]): ServiceSpec | undefined {
  const { template } = parseUnitName(unit);
  return services.find((one) => one.unit === unit) ?? services.find((one) => one.unit === template);
}

/** Adds the choices that are in the services' settings to those of their unit files. */
function withSettings(
  entry: Pick<DataEntry, "id" | "backup">,
  services: readonly ServiceSpec[],
): DataEntry["backup"] {
  let { backup } = entry;
  for (const { service, unit, mounts, settings } of services) {
    for (const { method, command, schedule, before, ...mount } of settings?.backups ?? []) {
      const { data } =
        mounts.find(({ target }) => posix.resolve("/", target) === mount.target) ?? {};
      if (mount.service !== service || data !== entry.id) continue;
      backup = joinedBackup(backup, {
        ...(method && { method }),
        ...(command && { dump: { unit, command } }),
        ...(schedule && { schedule }),
      });
      if (before)
        backup = { ...backup, before: [...(backup.before ?? []), { unit, command: before }] };
    }
  }
  return backup;
}

/** Describes a volume as if no file named it. Returns undefined if it is not the project's. */
function ownedEntry(
  project: string,
  { name, anonymous, units: [unit = ""], destination = "" }: VolumeInfo,
  { applied }: Declaration,
  source: StateSource,
): DataEntry | undefined {
  const owner = anonymous ? ownerOfUnit(unit, source) : source.ownership.ownerOf("volume", name);
  if (owner !== project) return undefined;
  const usual = { state: "retired", backup: {}, pause: "stop" } as const;
  if (!anonymous) return { ...usual, ...importVolume(project, name) };
  const { service, pause, settings } = serviceOf(unit, applied.services) ?? {};
  const place = containerData("anonymous", service ?? unit, destination);
  // No file can choose for an image's volume, so it follows the service's other data.
  const isFrozen = pause ?? settings?.backups?.some(({ method }) => method === "freeze");
  return {
    ...usual,
    ...place,
    ...(service && { state: "declared" }),
    ...(isFrozen && { pause: "freeze" }),
  };
}
