/** Follows the local paths whose containers see a volume in their place. */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { BindPlan } from "@flotilla/compose/convert";
import { isWithin } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import type { StoredFiles } from "../project/stored-files.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import { type CopyRecord, writeCopyRecord } from "./copy-records.js";
import { FILES_MAX, type Listing, listLocalFiles } from "./local-listing.js";
import type { PlannedBind } from "./planned-bind.js";

/** A volume, with the local files that stand for its content. */
export interface CopiedPath {
  readonly volume: string;
  /** The outermost of the local paths that are mounted from it. */
  readonly binds: readonly [PlannedBind, ...PlannedBind[]];
  readonly files: Listing;
  readonly record: CopyRecord | undefined;
}

/** Returns the name that a local path has in its volume. It is empty for the volume's root. */
export function nameInVolume({ subpath, isFile }: Pick<PlannedBind, "subpath" | "isFile">): string {
  return subpath || (isFile ? "content" : "");
}

/** Lists the local files of these paths, by volume. */
export async function readCopiedPaths(
  binds: readonly PlannedBind[],
  { conversion, records }: ClusterPaths,
): Promise<CopiedPath[]> {
  const copied: CopiedPath[] = [];
  for (const [volume, all] of Map.groupBy(binds, (bind) => bind.volume)) {
    const outermost = all.filter(
      ({ source }) =>
        !all.some((other) => other.source !== source && isWithin(source, other.source)),
    );
    // Other mounts provide the paths inside it that have another treatment.
    const skip = conversion.binds
      .filter((other) => other.volume !== volume)
      .map(({ source }) => source);
    const listings = await Promise.all(
      outermost.map((bind) => listLocalFiles(bind.source, nameInVolume(bind), skip)),
    );
    const files = new Map(listings.flatMap((listing) => [...listing]));
    const [first, ...others] = outermost;
    const record = all.some(({ isNew }) => isNew) ? undefined : records.get(volume);
    copied.push({ volume, binds: [first!, ...others], files, record });
  }
  return copied;
}

/** Lists the recorded files that a path has lost. Another checkout may simply lack them, so it has lost none. */
export function deletedFiles({ binds, files, record }: CopiedPath): string[] {
  if (record === undefined || files.size === 0) return [];
  const listed = binds.filter(
    (bind) => posix.join(record.source, bind.subpath ?? "") === posix.join(bind.source),
  );
  const isListed = (name: string): boolean =>
    listed.some((bind) => isWithin(`/${name}`, `/${nameInVolume(bind)}`));
  return record.files.map(([name]) => name).filter((name) => !files.has(name) && isListed(name));
}

/** Stores the records that have changed. Those of other volumes get only their present mounts. */
export async function recordCopiedPaths(
  { api }: DeployContext,
  copied: readonly CopiedPath[],
  { conversion, records }: ClusterPaths,
  stored: StoredFiles,
): Promise<void> {
  const next = new Map(copied.map((path) => [path.volume, recordOf(path, conversion.binds)]));
  for (const [volume, record] of records) {
    if (!next.has(volume))
      next.set(volume, { ...record, mounts: mountsOf(volume, conversion.binds) });
  }

  for (const [volume, record] of next) {
    if (isDeepStrictEqual(record, records.get(volume))) continue;
    // The cluster deletes a removed project's files only if the key is among them.
    await stored.storeKey();
    await writeCopyRecord(api, volume, record);
  }
}

function recordOf(path: CopiedPath, all: readonly BindPlan[]): CopyRecord {
  const { volume, binds, record } = path;
  // The files of other checkouts stay, so that alternating between them is no edit.
  const files = new Map(record?.files.slice(-FILES_MAX));
  for (const name of deletedFiles(path)) files.delete(name);
  for (const [name, { signature }] of path.files) files.set(name, signature);

  const mounts = mountsOf(volume, all);
  const { shown, source, subpath } = binds[0];
  const rootOf = (inner: string): string => (subpath ? inner.slice(0, -subpath.length - 1) : inner);
  return { shown: rootOf(shown), source: rootOf(source), mounts, files: [...files] };
}

function mountsOf(volume: string, all: readonly BindPlan[]): CopyRecord["mounts"] {
  const own = all.filter(
    (bind) => bind.volume === volume && (bind.action === "pin" || bind.isShared),
  );
  return own.flatMap((bind) => {
    const subpath = nameInVolume(bind);
    return bind.mounts.map((mount) => ({ ...mount, ...(subpath && { subpath }) }));
  });
}
