/**
 * A linked volume is a path of a machine, which root may execute or trust. Owning the volume therefore lets
 * a limited caller write only to those parts that an unlimited caller has mounted writable.
 */
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { linkOf } from "../../volumes/index.js";
import { type Defined, importServices } from "../declaration/from-units.js";
import { declarationOf } from "../declaration/read.js";
import type { DataEntry, ServiceSpec } from "../declaration/records.js";
import type { ProjectRecord } from "../records.js";
import type { StateSource } from "../revisions/deployed-state.js";
import type { Problem } from "./allowed-keys.js";

/** A part of a volume. An empty subpath stands for all of it. */
interface VolumePart {
  readonly volume: string;
  readonly subpath: string;
}

/** Returns why a limited caller must not write to a part of a volume that its project may use. */
export function whyNotWritable(
  project: string,
  { volume, subpath }: VolumePart,
  source: StateSource,
): Problem | undefined {
  if (linkOf(source.view, volume) === undefined) return undefined;
  if (source.ownership.project(project)?.grants.volumes.includes(volume)) return undefined;

  if (isWritable(project, { volume, subpath }, source)) return undefined;
  return [
    `volume ${volume} is a path of the machine that no admin has mounted writable`,
    `mount it read-only, or an admin can run flotilla project grant ${project} --volume ${volume}`,
  ];
}

/** Returns a project's record after an unlimited caller's `up` of these files. It is the same if nothing changes. */
export function withWritablePaths(
  project: string,
  record: ProjectRecord,
  files: readonly Defined[],
  source: StateSource,
): ProjectRecord {
  const submitted = importServices(project, files);
  const mounts = submitted.flatMap(({ spec, data }) => volumeMounts([spec], data));

  // The services that this `up` leaves out keep the access that they have rightly.
  const { applied, data } = declarationOf(project, source);
  const others = applied.services.filter(({ service }) =>
    submitted.every(({ spec }) => spec.service !== service),
  );
  const kept = volumeMounts(others, data).filter((mount) => isWritable(project, mount, source));

  const known = Object.entries(record.writablePaths ?? {});
  const next = new Map(known.filter(([volume]) => source.view.records.volume.has(volume)));
  for (const { volume } of mounts) {
    // The client links a new local path only after this record is written.
    const mayBeLinked = projectOfBindVolume(volume) === project || linkOf(source.view, volume);
    if (mayBeLinked) next.set(volume, writtenSubpaths([...mounts, ...kept], volume));
  }

  const writablePaths = Object.fromEntries(next);
  const isSame = JSON.stringify(writablePaths) === JSON.stringify(record.writablePaths ?? {});
  return isSame ? record : { ...record, writablePaths };
}

function isWritable(
  project: string,
  { volume, subpath }: VolumePart,
  source: StateSource,
): boolean {
  const parts = writableParts(project, volume, source);
  return parts.some((part) => part === "" || `${subpath}/`.startsWith(`${part}/`));
}

/** Returns the subpaths that a limited caller may write to. A link without a record of them keeps those that it has. */
function writableParts(project: string, volume: string, source: StateSource): readonly string[] {
  const { writablePaths = {} } = source.ownership.project(project) ?? {};
  if (Object.hasOwn(writablePaths, volume)) return writablePaths[volume] ?? [];
  if (linkOf(source.view, volume) === undefined) return [];

  const { applied, data } = declarationOf(project, source);
  return writtenSubpaths(volumeMounts(applied.services, data), volume);
}

type VolumeMount = VolumePart & { readonly writable: boolean };

function volumeMounts(
  services: readonly Pick<ServiceSpec, "mounts">[],
  data: readonly Pick<DataEntry, "id" | "source" | "subpath">[],
): VolumeMount[] {
  const mounts = services.flatMap((service) => service.mounts);
  return mounts.flatMap(({ data: id, writable }) => {
    const { source, subpath = "" } = data.find((entry) => entry.id === id) ?? {};
    const isVolume = source?.type === "local" || source?.type === "volume";
    return isVolume ? { volume: source.name, subpath, writable } : [];
  });
}

function writtenSubpaths(mounts: readonly VolumeMount[], volume: string): string[] {
  const written = mounts.filter((mount) => mount.volume === volume && mount.writable);
  return [...new Set(written.map(({ subpath }) => subpath))].sort();
}
