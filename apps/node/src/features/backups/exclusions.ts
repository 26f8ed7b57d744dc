import { posix } from "node:path";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import {
  below,
  type DataMap,
  type DataRef,
  type Place,
  relationOf,
  splitName,
  subpathIn,
} from "../data/index.js";
import { settingsOf } from "./settings.js";

/** The reason that an item has if the settings exclude all of it. */
export const EXCLUDED_BY_SETTINGS = "backup configure excludes it";

const EXCLUSIONS_MAX = 100;
const LENGTH_MAX = 1_024;

/** The files of some data that the settings exclude. */
export interface Exclusion {
  readonly isWhole: boolean;
  /** The relative paths inside it. */
  readonly subpaths: readonly string[];
}

/** Applies exclusions to data, by its real place. A host path stands for that path on every machine. */
export function exclusionOf(map: DataMap, data: DataRef, names: readonly string[]): Exclusion {
  const subpaths = new Set<string>();
  const { machine = "" } = data;
  // The map knows the symbolic links only of the paths that are mounted, so the given ones count too.
  const given = data.path === undefined ? data.name : below(data.path, splitName(data.name)[1]);
  const pairs = names.flatMap((name): [Place, Place][] => [
    [map.placeOf({ name, machine }), map.placeOf(data)],
    [
      { machine, path: name },
      { machine, path: given },
    ],
  ]);
  for (const [place, own] of pairs) {
    const relation = relationOf(place, own);
    if (relation === "at" || relation === "around") return { isWhole: true, subpaths: [] };
    if (relation === "inside") subpaths.add(subpathIn(own.path, place.path));
  }
  return { isWhole: false, subpaths: [...subpaths] };
}

/** Lists the host paths, volumes and parts of volumes that the settings exclude. */
export function excludedNames(view: ClusterView): readonly string[] {
  return settingsOf(view)?.exclude ?? [];
}

/** Returns the exclusions after a request. Throws NodeError for a name that cannot be meant. */
export function changedExclusions(
  before: readonly string[],
  { exclude = [], include = [] }: { exclude?: readonly string[]; include?: readonly string[] },
): string[] {
  const removed = include.map(normalized);
  const unknown = removed.find((name) => !before.includes(name));
  if (unknown !== undefined) {
    throw new NodeError(
      "bad-request",
      `cannot include ${unknown}: the settings do not exclude it`,
      {
        hint: `they exclude ${before.join(", ") || "nothing"}`,
      },
    );
  }

  const kept = before.filter((name) => !removed.includes(name));
  const all = [...new Set([...kept, ...exclude.map(normalized)])].sort();
  if (all.length <= EXCLUSIONS_MAX) return all;
  throw new NodeError("bad-request", `the settings can exclude ${EXCLUSIONS_MAX} paths at most`, {
    hint: "exclude a directory that has several of them",
  });
}

function normalized(given: string): string {
  const name = posix.normalize(given).replace(/\/$/, "");
  const isValid = /^[/A-Za-z0-9][^\p{Cc}]*$/u.test(given) && /^[/A-Za-z0-9]/.test(name);
  if (isValid && name.length <= LENGTH_MAX) return name;
  throw new NodeError("bad-request", `${JSON.stringify(given)} names no data`, {
    hint: "give an absolute path below /, a volume, or VOLUME/PATH",
  });
}
