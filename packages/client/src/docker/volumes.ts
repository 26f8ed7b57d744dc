import { projectOfBindVolume } from "@flotilla/internal/compose";
import type { VolumeInfo } from "../index.js";
import { type DockerFields, resourceLabels } from "./fields.js";

/** The records from which volumes are derived. */
export interface VolumeFacts {
  /** The copies on all machines. */
  readonly copies: readonly VolumeInfo[];
  readonly hasUnit: (unit: string) => boolean;
  /** Returns the project of a volume. */
  readonly ownerOf: (volume: string) => string | undefined;
}

/** A volume as Docker would list it. Its `units` are only those that exist. */
export interface DockerVolume extends VolumeInfo {
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Returns the volumes, sorted by name. It leaves out orphaned copies, and the data of bind mounts, which no
 * command of Docker deletes.
 *
 * @example
 * ```ts
 * dockerVolumes(facts).filter(({ units }) => units.length === 0);
 * ```
 */
export function dockerVolumes({ copies, hasUnit, ownerOf }: VolumeFacts): DockerVolume[] {
  const volumes = new Map<string, DockerVolume>();
  for (const copy of copies) {
    const { name, state, units } = copy;
    if (state === "orphaned" || state === "deleting" || projectOfBindVolume(name)) continue;
    const labels = resourceLabels("volume", name, ownerOf(name));
    volumes.set(name, { ...copy, labels, units: units.filter(hasUnit) });
  }
  return [...volumes.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Returns the result of `docker volume inspect`. It has no `Mountpoint`, which may be on another machine.
 *
 * @example
 * ```ts
 * dockerVolumes(facts).map(inspectVolume);
 * ```
 */
export function inspectVolume({ name, labels }: DockerVolume): DockerFields {
  return { Driver: "local", Labels: labels, Name: name, Scope: "local" };
}
