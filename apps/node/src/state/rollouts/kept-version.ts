import type { ClusterView } from "../view/cluster-view.js";
import { givenIn } from "./file-on.js";

/**
 * Returns a unit on which a failed rollout has left its new file, because the earlier image must not start
 * on its data, or the earlier file would open a route. The template or global unit `name` still has that file.
 */
export function unitWithKeptVersion(name: string, view: ClusterView): string | undefined {
  const rollout = view.rollouts.get(name)?.value;
  const isKept = rollout?.failure?.newerData !== undefined || rollout?.failure?.keepsProtection;
  if (rollout?.phase !== "failed" || !isKept) return undefined;

  const { hash, units } = rollout;
  if (Object.values(givenIn(rollout, name, view)).includes(hash)) return name;
  return units.find((unit) => unit !== name && view.units.get(unit)?.value.hash === hash);
}

/** Returns the file that a new instance gets from a template: the kept version, or else the template's own. */
export function contentForInstance(template: string, view: ClusterView): string | undefined {
  return view.units.get(unitWithKeptVersion(template, view) ?? template)?.value.content;
}
