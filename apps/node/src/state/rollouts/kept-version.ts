import type { ClusterView } from "../view/cluster-view.js";
import { givenIn } from "./file-on.js";

/**
 * Returns a unit on which a failed rollout has left its new file, because the earlier image must not start
 * on its data. The record of the template or global unit `name` still has that earlier image.
 */
export function unitWithKeptVersion(name: string, view: ClusterView): string | undefined {
  const rollout = view.rollouts.get(name)?.value;
  if (rollout?.phase !== "failed" || rollout.failure?.newerData === undefined) return undefined;

  const { hash, units } = rollout;
  if (Object.values(givenIn(rollout, name, view)).includes(hash)) return name;
  return units.find((unit) => unit !== name && view.units.get(unit)?.value.hash === hash);
}

/** Returns the file that a new instance gets from a template: the kept version, or else the template's own. */
export function contentForInstance(template: string, view: ClusterView): string | undefined {
  return view.units.get(unitWithKeptVersion(template, view) ?? template)?.value.content;
}
