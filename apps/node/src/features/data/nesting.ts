import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { DataMap, DataRef } from "./map.js";
import { type Place, subpathIn } from "./places.js";

/** Data, and what it has around it or inside it. */
export interface Nested<T> {
  readonly entry: T;
  /** The entries at or inside it that have become a part of it. */
  readonly merged: T[];
  /** The relative paths inside it that belong to other entries. */
  readonly excluded: string[];
}

/** How entries that lie in one another are treated. */
export interface NestingRules<T> {
  /** Tells whether an entry becomes a part of the nearest one at or around it. */
  merges(outer: T, inner: T): boolean;
  /** Tells whether an entry that has not merged takes its files away from the one around it. */
  takes(outer: T, inner: T): boolean;
}

/** Gives each file to the innermost entry. Returns the entries that have not merged, in their order. */
export function nest<T extends DataRef>(
  entries: readonly T[],
  map: DataMap,
  rules: NestingRules<T>,
): Nested<T>[] {
  const all = entries.map((entry) => ({
    place: map.placeOf(entry),
    nested: { entry, merged: [], excluded: [] } as Nested<T>,
  }));
  const byPlace = new Map<string, typeof all>();
  const merged = new Set<Nested<T>>();
  const outermostFirst = all.toSorted((a, b) => a.place.path.length - b.place.path.length);
  for (const inner of outermostFirst) {
    const { entry } = inner.nested;
    const around = enclosing(inner.place).flatMap((key) => byPlace.get(key) ?? []);

    // Several entries may be at the nearest place. It merges into the first that accepts it.
    const nearest = around.filter(({ place }) => place.path === around[0]!.place.path);
    const outer = nearest.find(({ nested }) => rules.merges(nested.entry, entry));
    if (outer !== undefined) {
      outer.nested.merged.push(entry);
      merged.add(inner.nested);
      continue;
    }

    // It stays an entry of its own, which those around it may have to leave out.
    byPlace.getOrInsert(keyOf(inner.place), []).push(inner);
    for (const { place, nested } of around) {
      const subpath = subpathIn(place.path, inner.place.path);
      const isNew = subpath !== "" && !nested.excluded.some((path) => isWithin(subpath, path));
      if (isNew && rules.takes(nested.entry, entry)) nested.excluded.push(subpath);
    }
  }
  return all.flatMap(({ nested }) => (merged.has(nested) ? [] : nested));
}

/** Returns the keys of a place and of the directories above it, nearest first. */
function enclosing({ machine, path }: Place): string[] {
  const parent = posix.dirname(path);
  const above = parent === path || parent === "." ? [] : enclosing({ machine, path: parent });
  return [keyOf({ machine, path }), ...above];
}

function keyOf({ machine, path }: Place): string {
  return `${machine} ${path}`;
}
