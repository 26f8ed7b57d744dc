// A request's `leaveOut` names data that one checkpoint does not take, or one rollback does not restore.
import { NodeError } from "../../../../errors.js";
import {
  type DataMap,
  type DataRef,
  type Part,
  type Relation,
  relationOf,
  subpathIn,
} from "../../../data/index.js";

/** The reason for which a plan lists such data. */
export const LEFT_OUT = "it is left out on request";

/** Tells whether all of some data lies in one of the named volumes or paths. */
export function isLeftOut(data: DataRef, names: readonly string[], map: DataMap): boolean {
  return names.some((name) => {
    const relation = relationTo(name, data, map);
    return relation === "at" || relation === "around";
  });
}

/** Returns the parts of a checkpoint without the named volumes and paths. */
export function partsWithout(
  parts: readonly Part[],
  names: readonly string[],
  map: DataMap,
): Part[] {
  const remaining = parts.filter((part) => !isLeftOut(part, names, map));
  return remaining.map((part) => {
    const root = map.placeOf(part).path;
    const inner = names
      .filter((name) => relationTo(name, part, map) === "inside")
      .map((name) => subpathIn(root, map.placeOf({ name, machine: part.machine }).path));
    return inner.length === 0 ? part : { ...part, excluded: [...(part.excluded ?? []), ...inner] };
  });
}

/** Throws NodeError if a name matches none of the data, as after a typing error. */
export function requireKnown(
  names: readonly string[],
  data: readonly DataRef[],
  map: DataMap,
): void {
  const unknown = names.find((name) => !data.some((datum) => relationTo(name, datum, map)));
  if (unknown === undefined) return;
  throw new NodeError("bad-request", `cannot leave out ${unknown}: the project has no such data`, {
    hint: "name a volume or an absolute path, as the plan of --dry-run shows it",
  });
}

/** Returns how a volume or path lies to data, on the machine of that. */
function relationTo(name: string, data: DataRef, map: DataMap): Relation | undefined {
  // A volume that was removed no longer stands for the path that its checkpoint has.
  if (name === data.name) return "at";
  const named = name.startsWith("/") ? { name, machine: data.machine ?? "" } : { name };
  return relationOf(map.placeOf(named), map.placeOf(data));
}
