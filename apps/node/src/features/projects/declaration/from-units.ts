// Imports the services of a project, and their data, from the definitions of its units.

import { createHash } from "node:crypto";
import {
  isSchedule,
  isSharedUploadVolume,
  isUploadSource,
  projectOfBindVolume,
  serviceOfUnitName,
  storedFilePrefix,
  volumeSuffix,
  withoutUploadVersion,
} from "@flotilla/internal/compose";
import type { PodSection, UnitModel } from "@flotilla/units";
import { asSubmitted, renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { expandDirectory } from "../../../state/data/system-directories.js";
import { containerFactsOf, factsOf } from "../../../state/units/definitions.js";
import { isRestricted, joinedNetworks } from "../../../state/units/unit-networks.js";
import type { UnitGroup } from "../revisions/deployed-state.js";
import {
  type DataEntry,
  type DataId,
  type DataSource,
  type ServiceSpec,
  shareName,
} from "./records.js";

/** The facts about data that a file has. */
export type ImportedData = Pick<DataEntry, "id" | "source" | "subpath" | "backup">;

/** The facts about a service that its file has. */
export interface ImportedService {
  readonly spec: Omit<ServiceSpec, "profiles" | "settings">;
  /** One for each of its mounts, in their order. */
  readonly data: readonly ImportedData[];
}

/** A group of units, or a service of a request. */
export type Defined = Pick<UnitGroup, "definition">;

/** Most readings find the same definitions as the one before. */
const imported = new WeakMap<UnitDefinition, readonly ImportedService[]>();

/** Returns the services of a project's units. A unit that this release cannot load has none. */
export function importServices(project: string, units: readonly Defined[]): ImportedService[] {
  const definitions = units.map(({ definition }) => definition);
  const serviceOf = (definition: UnitDefinition): string | undefined =>
    factsOf(definition).compose?.service;
  const timers = definitions.filter((unit) => isSchedule(unit.name, serviceOf(unit)));
  const scheduled = new Set(timers.map(serviceOf));
  return definitions
    .filter((definition) => !timers.includes(definition))
    .flatMap((definition) =>
      imported.getOrInsertComputed(definition, () => servicesOf(project, definition)),
    )
    .map((one) =>
      scheduled.has(one.spec.service) ? { ...one, spec: { ...one.spec, kind: "scheduled" } } : one,
    );
}

/** Returns the ID and the kind of a project's named volume. */
export function importVolume(project: string, name: string): Pick<DataEntry, "id" | "source"> {
  const isLocal = projectOfBindVolume(name) === project;
  // The separator stays, because no volume's name starts with one.
  const key = volumeSuffix(project, name) ?? name;
  if (isSharedUploadVolume(project, name)) {
    const id = `shared-upload:${withoutUploadVersion(key)}`;
    return { id, source: { type: "shared-upload", name } };
  }
  return { id: `volume:${key}`, source: { type: isLocal ? "local" : "volume", name } };
}

/** Returns the ID and the kind of data that each container of a service has for itself. */
export function containerData(
  type: "anonymous" | "upload",
  service: string,
  target: string,
): { readonly id: DataId; readonly source: DataSource } {
  return { id: `${type}:${service}:${target}`, source: { type, service, target } };
}

/** Returns the ID of a path of a machine. */
export function pathId(path: string): DataId {
  return `path:${path}`;
}

/** Tells whether Compose has generated a secret or config file for a project. */
export function isGeneratedFile(project: string, name: string): boolean {
  return name.startsWith(storedFilePrefix(project));
}

/** Returns the config file with the key from which the names of a project's generated files follow. */
export function fingerprintKeyOf(project: string): string {
  return `${storedFilePrefix(project)}key`;
}

function servicesOf(project: string, definition: UnitDefinition): ImportedService[] {
  const { model, compose, folder, containerName } = factsOf(definition);
  if (model === undefined || compose === undefined) return [];
  const { name, pins } = definition;
  const source = renderDefinition(asSubmitted(definition));
  const sourceHash = createHash("sha256").update(source).digest("hex").slice(0, 16);
  const storedFiles = Object.keys(pins).filter((key) =>
    isGeneratedFile(project, /^(?:secret|config):(.*)/.exec(key)?.[1] ?? ""),
  );
  const restrictedNetworks = joinedNetworks(model).filter(isRestricted);
  const ofFile = {
    sourceHash,
    storedFiles,
    ...(folder && { isOfFolder: true }),
    ...(restrictedNetworks.length > 0 && { restrictedNetworks }),
  };
  const { pod } = model;
  if (pod === undefined) {
    return [
      importContainer(project, model, containerName, { service: compose.service, ...ofFile }),
    ];
  }
  return containerFactsOf(definition).flatMap((parsed) => {
    if (parsed.model === undefined || parsed.compose === undefined) return [];
    const identity = { service: parsed.compose.service, ...ofFile, pod: name };
    return importContainer(
      project,
      withPodMounts(parsed.model, pod),
      parsed.containerName,
      identity,
    );
  });
}

/** Gives a container the named volumes and the paths of its pod, which it mounts too. */
function withPodMounts(model: UnitModel, pod: PodSection): UnitModel {
  const { container } = model;
  if (container === undefined) return model;
  const volumes = [...container.volumes, ...pod.volumes.filter(({ name }) => name !== undefined)];
  const binds = [...container.binds, ...pod.binds];
  return { ...model, container: { ...container, volumes, binds } };
}

function importContainer(
  project: string,
  model: UnitModel,
  containerName: string | undefined,
  identity: Pick<
    ServiceSpec,
    "service" | "isOfFolder" | "sourceHash" | "storedFiles" | "restrictedNetworks" | "pod"
  >,
): ImportedService {
  const { ingress = [], waitFor = [] } = model.flotilla;
  const mounts = mountsOf(project, identity.service, model);
  const spec: ImportedService["spec"] = {
    ...identity,
    kind: model.service?.type === "oneshot" ? "job" : "service",
    unit: model.name.name,
    ...(containerName && { containerName }),
    dependsOn: waitFor.map(({ unit, state, optional }) => {
      const service = serviceOfUnitName(project, unit);
      return { service, state, optional };
    }),
    mounts: mounts.map(({ data, target, writable }) => ({ data: data.id, target, writable })),
    routes: ingress,
  };
  return { spec, data: mounts.map(({ data }) => data) };
}

function mountsOf(
  project: string,
  service: string,
  model: UnitModel,
): { readonly data: ImportedData; readonly target: string; readonly writable: boolean }[] {
  const { volumes = [], binds = [], shares = [] } = model.container ?? {};
  const ofVolumes = volumes.map(({ name, destination: target, readOnly, subpath, tmpfs }) => {
    const { id, source } =
      name === undefined
        ? containerData("anonymous", service, target)
        : tmpfs === undefined
          ? importVolume(project, name)
          : ({ id: importVolume(project, name).id, source: { type: "tmpfs", name } } as const);
    const part = subpath === undefined ? { id } : { id: `${id}/${subpath}`, subpath };
    const data = { ...part, source, backup: backupOfMount(model, name, target) };
    return { data, target, writable: !readOnly };
  });
  const ofBinds = binds.map(({ source: path, destination: target, readOnly }) => {
    const place = isUploadSource(path)
      ? containerData("upload", service, target)
      : ({ id: pathId(path), source: { type: "path", path, machines: [] } } as const);
    return {
      data: { ...place, backup: backupOfMount(model, expandDirectory(path), target) },
      target,
      writable: !readOnly,
    };
  });
  const ofShares = shares.map(({ name, destination: target, readOnly }) => {
    const source = { type: "share", name: shareName(name) } as const;
    const data = { id: `share:${importVolume(project, name).id}`, source, backup: {} };
    return { data, target, writable: !readOnly };
  });
  return [...ofVolumes, ...ofBinds, ...ofShares];
}

/**
 * Returns the backup settings of one mount. If a unit has as many VolumePolicy= lines for a volume as
 * mounts of it, each line is for the mount in its position. Otherwise they all apply to every mount.
 */
export function backupOfMount(
  { name, flotilla, container }: UnitModel,
  data: string | undefined,
  target: string,
): DataEntry["backup"] {
  const all = flotilla.volumePolicies?.filter(({ volume }) => volume === data) ?? [];
  const mounts = container?.volumes.filter((volume) => volume.name === data) ?? [];
  const own =
    all.length === mounts.length ? all.filter((_, at) => mounts[at]!.destination === target) : all;
  const policy =
    own.find(({ backup = "none" }) => backup !== "none") ??
    own.find(({ backup }) => backup) ??
    own[0];
  const { backup: method, backupCommand: command, backupSchedule: schedule } = policy ?? {};
  return {
    ...(method && { method }),
    ...(command && { dump: { unit: name.name, command } }),
    ...(schedule && { schedule }),
    ...(policy?.snapshots && { snapshots: true }),
  };
}
