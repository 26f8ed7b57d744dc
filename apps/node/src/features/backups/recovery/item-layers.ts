import { below, isHostPath, splitName } from "../../data/index.js";
import type { Item } from "../items.js";
import { hasFiles, type Layer, layersOf, type Places, type Source } from "../layers.js";

/**
 * Returns the layers that bring back a path, or a volume with its parts, and the relative paths that none
 * of them has. A snapshot may be older than the manifest's `items`, and leave out other paths than they do.
 * `newest` has the snapshots by the keys of their items, including items that no longer exist.
 */
export function layersOfItem(
  whole: Item,
  items: readonly Item[],
  newest: ReadonlyMap<string, Source>,
): { readonly layers: Layer[]; readonly lacking: string[] } {
  const places = placesOf(items);
  const snapshots = [...newest.values()];
  const isPart = ({ type, name }: Item): boolean =>
    type === "volume" && splitName(name)[0] === whole.name;
  const found = items
    .filter((one) => one === whole || isPart(one))
    .sort((a, b) => a.name.length - b.name.length)
    .flatMap(({ key, name, method, excluded = [] }) => {
      const snapshot = method === "none" ? undefined : newest.get(key);
      if (snapshot === undefined || !hasFiles(snapshot)) return [];
      const [, to] = splitName(name);
      const apart = excluded.map((one) => below(to, one));
      return layersOf(places, snapshots, snapshot, to, apart);
    });
  return {
    layers: found.flatMap(({ layers }) => layers),
    lacking: found.flatMap(({ lacking }) => lacking),
  };
}

/** There is no cluster yet, so only the manifest knows the paths that volumes stood for. */
function placesOf(items: readonly Item[]): Places {
  return {
    placeOf({ name, machine = "" }) {
      if (isHostPath(name)) return { machine, path: name };
      const [volume, subpath] = splitName(name);
      const home = items.find((one) => one.name === volume);
      if (home?.path === undefined) return { machine: "", path: name };
      return { machine: home.machine, path: below(home.path, subpath) };
    },
  };
}
