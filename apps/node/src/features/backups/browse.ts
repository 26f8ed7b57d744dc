import { posix } from "node:path";
import type { BackupFile } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { below, DataMap, relationOf, subpathIn } from "../data/index.js";
import { FILE_ENTRY } from "../volumes/index.js";
import type { Known } from "./items.js";
import { findDatabase, suffixesInEffect } from "./journals.js";
import { excludesOf, hasFiles, newestWith, placeOfSource, type Source } from "./layers.js";
import { findFile, walkFiles } from "./restic/files.js";
import type { Restic } from "./restic/restic.js";
import { ROOT } from "./restic/transfer.js";

/** Files of one snapshot, and the path under which the user knows them. */
export interface Branch {
  readonly snapshot: Source;
  readonly subpath: string;
  readonly shown: string;
}

/**
 * Returns the snapshots that have the files at and inside a path, outermost first. The path is absolute, or
 * begins with a volume's name. Without one, it returns all. Throws `not-found`.
 */
export function branchesOf(
  known: Known,
  snapshots: readonly Source[],
  given: string | undefined,
): Branch[] {
  const files = snapshots.filter(hasFiles);
  if (given === undefined) {
    return files.map((one) => ({
      snapshot: one,
      subpath: "",
      shown: one.volume ?? one.path ?? "",
    }));
  }
  const map = new DataMap(known);
  const shown = posix.normalize(given).replace(/(?<=.)\/$/, "");
  // Either the name or the real path may be the one that was given.
  const byName = files
    .filter(({ path }) => path !== undefined && isWithin(shown, path))
    .map((one) => {
      const place = placeOfSource(map, one);
      return { ...place, path: below(place.path, subpathIn(one.path!, shown)) };
    });
  for (const place of [map.placeOf({ name: shown }), ...byName]) {
    const outer = newestWith(map, files, place);
    const skipped =
      outer &&
      excludesOf(outer.snapshot).map((one) => below(placeOfSource(map, outer.snapshot).path, one));
    const inner = files.flatMap((snapshot) => {
      const own = placeOfSource(map, snapshot);
      const isLacking = skipped?.some((one) => isWithin(own.path, one)) ?? true;
      if (relationOf(own, place) !== "inside" || !isLacking) return [];
      return { snapshot, subpath: "", shown: below(shown, subpathIn(place.path, own.path)) };
    });
    if (outer !== undefined || inner.length > 0)
      return outer ? [{ ...outer, shown }, ...inner] : inner;
  }
  throw missing(given);
}

/** Calls `visit` for each file of the branches. */
export async function listFiles(
  restic: Restic,
  branches: readonly Branch[],
  visit: (file: BackupFile) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  for (const branch of branches) {
    const named = (file: BackupFile): Promise<void> =>
      visit({ ...file, path: below(branch.shown, file.path) });
    await walkFiles(restic, branch.snapshot.id, innerPath(branch), named, signal);
  }
}

/** A regular file in a snapshot. */
interface LocatedFile {
  readonly snapshot: string;
  readonly name: string;
  /** The suffixes of the journals beside it that may have changes which it lacks. */
  readonly journals: readonly string[];
}

/** Finds a regular file. Throws if the path is anything else. */
export async function locateFile(
  restic: Restic,
  [branch]: readonly Branch[],
  given: string,
  signal: AbortSignal,
): Promise<LocatedFile> {
  const file = branch && (await findFile(restic, branch.snapshot.id, innerPath(branch), signal));
  if (branch === undefined || file === undefined) throw missing(given);
  if (file.type === "file") {
    const [snapshot, subpath] = [branch.snapshot.id, innerPath(branch)];
    const database = await findDatabase(restic, snapshot, subpath, signal);
    const journals = database?.name === posix.basename(subpath) ? suffixesInEffect(database) : [];
    return { snapshot, name: below(ROOT, subpath), journals };
  }
  throw new NodeError("bad-request", `cannot print ${given}: it is not a regular file`, {
    hint: "flotilla backup files lists a directory, and flotilla backup restore brings it back",
  });
}

/** Returns the error for a path that no backup has. */
export function missing(path: string): NodeError {
  return new NodeError("not-found", `the backup has no ${path}`, {
    hint: "flotilla backup files lists what it has, and --backup chooses another",
  });
}

function innerPath({ snapshot, subpath }: Branch): string {
  return snapshot.file ? below(FILE_ENTRY, subpath) : subpath;
}
