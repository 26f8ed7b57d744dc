import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import { below, type DataMap, type Place, relationOf, subpathIn } from "../data/index.js";
import type { Item } from "./items.js";
import type { Snapshot } from "./restic/snapshots.js";

// A file is saved with the innermost item around it at the time. That may not be its item now, so the
// files of one place can be in several snapshots, or in a part of one.

/** The facts about a snapshot that decide whether, and where, it is restored. */
export interface Source
  extends Pick<
    Snapshot,
    | "id"
    | "item"
    | "time"
    | "method"
    | "volume"
    | "path"
    | "project"
    | "format"
    | "file"
    | "excludes"
  > {
  /** The snapshot is of other data, and has this item's files at this relative path. */
  readonly from?: string;
}

/** Files of a snapshot, and their relative path in the restored data. A later layer covers an earlier one. */
export interface Layer extends Pick<Source, "id" | "file" | "from"> {
  readonly to: string;
}

/** Finds the places of data. */
export type Places = Pick<DataMap, "placeOf">;

/** Returns the value of the tag `excludes`. */
export function excludesTag(paths: readonly string[]): string {
  return paths.map(encodeURIComponent).join(" ");
}

/** Returns the relative paths that a snapshot leaves to other items. Workers write these tags too. */
export function excludesOf({ excludes = "" }: Pick<Source, "excludes">): string[] {
  return excludes
    .split(" ")
    .map((text) => new URLSearchParams(`path=${text}`).get("path") ?? "")
    .filter(isRelativePath);
}

/** Tells whether a text is a path that stays inside its directory, in normal form. */
export function isRelativePath(text: string): boolean {
  return !text.includes("\0") && text.split("/").every((name) => !/^\.{0,2}$/.test(name));
}

/** Returns the place that a snapshot's data has now. */
export function placeOfSource(map: Places, { item, volume, path = "" }: Source): Place {
  return map.placeOf(volume ? { name: volume } : { name: path, machine: item.split(":")[1] ?? "" });
}

/** Returns the newest snapshot that has the files of a place, and their relative path in it. */
export function newestWith<S extends Source>(
  map: Places,
  snapshots: readonly S[],
  place: Place,
): { readonly snapshot: S; readonly subpath: string } | undefined {
  const found = snapshots.filter(hasFiles).flatMap((snapshot) => {
    const own = placeOfSource(map, snapshot);
    if ((relationOf(place, own) ?? "around") === "around") return [];
    const subpath = subpathIn(own.path, place.path);
    return excludesOf(snapshot).some((one) => isWithin(subpath, one)) ? [] : { snapshot, subpath };
  });
  return found
    .sort((a, b) => a.snapshot.time - b.snapshot.time || b.subpath.length - a.subpath.length)
    .at(-1);
}

/** Returns a source for an item in the snapshot of data around it, if that is newer than any of its own. */
export function enclosedSource<S extends Source>(
  map: DataMap,
  snapshots: readonly S[],
  item: Item,
): S | undefined {
  const { snapshot, subpath: from = "" } = newestWith(map, snapshots, map.placeOf(item)) ?? {};
  if (snapshot === undefined || from === "") return undefined;
  if (snapshots.some((one) => one.item === item.key && one.time >= snapshot.time)) return undefined;
  const { volume: _volume, path: _path, project: _project, ...rest } = snapshot;
  const inside = excludesOf(snapshot).filter((one) => isWithin(one, from));
  return {
    ...rest,
    from,
    item: item.key,
    [item.type]: item.name,
    excludes: excludesTag(inside.map((one) => subpathIn(from, one))),
    ...(item.project && { project: item.project }),
  } as S;
}

/**
 * Returns the layers that bring back the data of a source at `to`, and the paths that none of them has.
 * The paths in `apart` belong to other items now. All are relative to the same root as `to`.
 */
export function layersOf(
  map: Places,
  snapshots: readonly Source[],
  source: Source,
  to: string,
  apart: readonly string[],
): { readonly layers: Layer[]; readonly lacking: string[] } {
  const { id, file, from } = source;
  const layers: Layer[] = [{ id, to, ...(file && { file }), ...(from && { from }) }];
  const lacking: string[] = [];
  const place = placeOfSource(map, source);
  for (const subpath of excludesOf(source)) {
    const path = below(to, subpath);
    if (apart.some((one) => isWithin(path, one))) continue;
    const inner = newestWith(map, snapshots, { ...place, path: below(place.path, subpath) });
    if (inner?.subpath !== "") {
      lacking.push(path);
      continue;
    }
    const found = layersOf(map, snapshots, inner.snapshot, path, apart);
    layers.push(...found.layers);
    lacking.push(...found.lacking);
  }
  return { layers, lacking };
}

/** Keeps only what layers have at or inside one relative path. */
export function narrowed(layers: readonly Layer[], only: string): Layer[] {
  const base = layers.findLast(({ to }) => isWithin(only, to));
  const inside = layers.filter(({ to }) => to !== only && isWithin(to, only));
  if (base === undefined || base.to === only) return base ? [base, ...inside] : inside;
  const from = posix.join(base.from ?? "", subpathIn(base.to, only));
  return [{ id: base.id, from, to: only }, ...inside];
}

/** Tells whether a snapshot has the files of a volume or path. */
export function hasFiles({ volume, path, method }: Source): boolean {
  return (volume ?? path) !== undefined && method !== "dump";
}
