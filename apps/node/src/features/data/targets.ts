import { isWithin } from "@flotilla/internal";
import { type DataMap, type DataRef, isRestarted, type Overlap } from "./map.js";
import { below, subpathIn } from "./places.js";
import type { CheckpointRecord, Part, Target } from "./records.js";

/** Returns the data that a target replaces, without the paths that it leaves as they are. */
export function replacedBy({ name, owner, source, inPlace, spared = [], only }: Target): DataRef[] {
  if (inPlace === undefined) return [{ name, machine: source.machine, ...(owner && { owner }) }];

  const root = inPlace.path ?? inPlace.name;
  const kept = spared.map((path) => (isWithin(path, root) ? subpathIn(root, path) : path));
  if (only === undefined) return [{ ...inPlace, excluded: kept }];

  const { covers: _, ...whole } = inPlace;
  return only.map((inner) => ({
    ...whole,
    name: below(whole.name, inner),
    excluded: kept.filter((path) => isWithin(path, inner)).map((path) => subpathIn(inner, path)),
  }));
}

/** Returns the parts whose volumes have got new copies in a commit, until their machines have settled that. */
export function replacedCopies({
  parts,
  staged,
}: Pick<CheckpointRecord, "parts"> & { readonly staged?: CheckpointRecord["staged"] }): Part[] {
  const targets = staged?.committed ? staged.targets.filter(({ inPlace }) => !inPlace) : [];
  return parts.filter((part) =>
    targets.some(({ name, source }) => name === part.name && source.machine === part.machine),
  );
}

/** Returns the mounts of other projects and plain units that stop while data is replaced, one for each unit. */
export function restartedOthers(
  map: DataMap,
  replaced: readonly DataRef[],
  isOwn: (mount: Overlap) => boolean,
): Overlap[] {
  const mounts = replaced
    .flatMap((data) => map.overlapping(data))
    .filter((mount) => isRestarted(mount) && !isOwn(mount))
    .sort((a, b) => Number(a.writable) - Number(b.writable));
  // The last mount of a unit wins, which is a writable one if it has any.
  return [...new Map(mounts.map((mount) => [mount.unit, mount])).values()];
}

/** Tells the user what a replacement does to a unit that {@link restartedOthers} has found. */
export function restartWarning({ unit, project, source, writable }: Overlap): string {
  const whose = project === undefined ? unit : `${unit} of project ${project}`;
  const loss = writable ? ", and its writes to those files are replaced too" : "";
  return `${whose} mounts ${source}, so it restarts on the restored files${loss}`;
}
