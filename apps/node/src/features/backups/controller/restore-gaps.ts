// Classes the data that a restore leaves out. A gap is a consequence if the application would run on a mixture
// of restored and present data that nobody has asked for.
import type { Consequence, Warning } from "@flotilla/client";
import { consequence, harmless, requested } from "@flotilla/client/internal";
import type { NodeError } from "../../../errors.js";
import { below, type DataMap, listUses, splitName } from "../../data/index.js";
import { exclusionOf } from "../exclusions.js";
import type { Item, Known } from "../items.js";
import type { Source } from "../layers.js";
import { isUploadCopy } from "../upload-copies.js";

/** A snapshot that belongs to a request, and is not restored. */
export interface Skipped {
  readonly name: string;
  readonly time: number;
  /** Its present data. */
  readonly item: Item | undefined;
  readonly error: NodeError;
}

/** Data that gets a snapshot's files, apart from the relative paths in `spared`. */
interface Filled extends Pick<Item, "name" | "machine"> {
  /** The present data that the snapshot is a copy of. */
  readonly item: Item | undefined;
  readonly spared: readonly string[];
  readonly isInPlace: boolean;
}

type Notice = Warning | Consequence;

/** Describes the skipped snapshots. `newest` is the time of the newest one that is restored. */
export function skipNotices(
  { view, models, projects }: Known,
  skipped: readonly Skipped[],
  newest: number,
): Notice[] {
  const uses = listUses({ view, models, ownership: projects.ownership });
  const isWanted = (name: string): boolean =>
    uses.some((use) => use.name === name && !use.isRetired && use.backup.method !== "none");

  return skipped.map(({ name, time, item, error: { message, hint } }) => {
    const text = `not restored: ${message}${hint === undefined ? "" : `; ${hint}`}`;
    if (item?.method === "none") return requested(text);
    // The last backups of data that a project no longer has never expire.
    const isObsolete = item === undefined && time < newest && !isWanted(splitName(name)[0]);
    if (isObsolete || item?.isReadOnly) return harmless(text);
    return consequence("not-restored", name, `${name} would not be restored: ${message}`, hint);
  });
}

/** Describes those of a project's items that have no snapshot. */
export function unsavedNotices(
  { view }: Known,
  items: readonly Item[],
  snapshots: readonly Source[],
): Notice[] {
  const saved = new Set(snapshots.map(({ volume, path }) => volume ?? path));
  const unsaved = items.filter(
    (item) => item.method !== "none" && !saved.has(item.name) && !isUploadCopy(item),
  );
  return unsaved.map(({ key, name, isReadOnly, isRetiredLink }) => {
    const hasNoFiles = view.records.backupResult.get(key)?.value.missing;
    if (isReadOnly || isRetiredLink || hasNoFiles)
      return harmless(`not restored: ${name} has no backup`);
    return consequence("not-restored", name, `${name} would not be restored: it has no backup`);
  });
}

/** Describes the paths that stay as they are, or that a new volume lacks, unless they are restored too. */
export function sparedNotices(
  map: DataMap,
  items: readonly Item[],
  filled: readonly Filled[],
  exclusions: readonly string[],
): Notice[] {
  const restored = new Set(filled.map(({ name, machine }) => map.placeOf({ name, machine }).path));
  return filled.flatMap(({ name, machine, item, spared, isInPlace }) =>
    spared.flatMap((subpath) => {
      if (restored.has(below(map.placeOf({ name, machine }).path, subpath))) return [];
      const path = below(name, subpath);
      const outer = map.placeOf(item ?? { name, machine });
      const inner = items.find((one) => {
        const place = map.placeOf(one);
        return place.machine === outer.machine && place.path === below(outer.path, subpath);
      });

      const text = isInPlace
        ? `${path} stays as it is, because it is not a part of this backup`
        : `${name} is restored without ${subpath}, which is not a part of this backup`;
      const { subpaths } = exclusionOf(map, item ?? { name, machine }, exclusions);
      if (inner?.method === "none" || subpaths.includes(subpath)) return requested(text);
      if (inner && (inner.project !== item?.project || inner.isReadOnly)) return harmless(text);
      const message = `${path} would not be restored: it is not a part of this backup`;
      return consequence("not-restored", inner?.name ?? path, message);
    }),
  );
}
