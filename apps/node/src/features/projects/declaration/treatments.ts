/** Keeps the treatments of local paths on a declaration's data. The functions are pure. */
import type { PathMount, TreatedPath } from "@flotilla/client";
import { containerData, type ImportedService } from "./from-units.js";
import type { DataEntry, DataId, Declaration, Statement } from "./records.js";

/** Stores the treatments that a successful deployment has submitted. */
export function withTreatments(known: Declaration, submitted: readonly PathMount[]): Declaration {
  const entries = new Map(known.data.map((entry) => [entry.id, entry]));
  for (const { service, target, source, shown, treatment } of submitted) {
    const spec = known.applied.services.find((candidate) => candidate.service === service);
    if (spec === undefined) continue;

    const mount = spec.mounts.find((candidate) => candidate.target === target);
    const entry = (mount && entries.get(mount.data)) ?? configFileEntry(service, target);
    entries.set(entry.id, { ...entry, local: { source, shown, treatment } });
  }
  return { ...known, data: [...entries.values()] };
}

/** Returns the submitted paths that are in place, by the data that these services mount for them. */
export function inPlaceByData(
  submitted: readonly PathMount[],
  services: readonly ImportedService[],
): Record<DataId, TreatedPath> {
  const paths: Record<DataId, TreatedPath> = {};
  for (const { service, target, source, shown, treatment } of submitted) {
    const spec = services.find((candidate) => candidate.spec.service === service)?.spec;
    const mount = spec?.mounts.find((candidate) => candidate.target === target);
    if (mount && treatment === "in-place") paths[mount.data] = { source, shown, treatment };
  }
  return paths;
}

/** Stores the treatments of the new paths that a deployment has put in place before it failed. */
export function withPathsOfFailed(known: Declaration, { inPlace = {} }: Statement): Declaration {
  const data = known.data.map((entry) => {
    const local = entry.local ?? inPlace[entry.id];
    return local && entry.source.type === "local" ? { ...entry, local } : entry;
  });
  return { ...known, data };
}

/**
 * Forgets which paths these services upload, because they have new unit files. An upload's entry is named
 * after its target, at which a rollback or an earlier client may have put another path.
 */
export function withoutUploadTreatments(
  known: Declaration,
  services: ReadonlySet<string>,
): Declaration {
  const data = known.data.map((entry) => {
    const { local: _local, ...untreated } = entry;
    const isOutdated = entry.source.type === "upload" && services.has(entry.source.service);
    return isOutdated ? untreated : entry;
  });
  return { ...known, data };
}

/** Lists the mounts of declared services whose paths have a stored treatment. */
export function treatedMounts({ applied, data }: Declaration): PathMount[] {
  const mounts = applied.services.flatMap((spec) =>
    spec.mounts.map((mount) => ({ ...mount, service: spec.service })),
  );
  return data.flatMap(({ id, source, local }): PathMount[] => {
    if (local === undefined) return [];
    const own = mounts.filter((mount) => mount.data === id);
    if (own.length === 0 && source.type === "upload") {
      return [{ ...local, service: source.service, target: source.target, readOnly: true }];
    }
    return own.map(({ service, target, writable }) => ({
      ...local,
      service,
      target,
      readOnly: !writable,
    }));
  });
}

/** Returns the entry of a small read-only upload. Its unit has a config file for it, and no mount. */
function configFileEntry(service: string, target: string): DataEntry {
  const { id, source } = containerData("upload", service, target);
  return { id, source, state: "declared", backup: {}, pause: "freeze" };
}
