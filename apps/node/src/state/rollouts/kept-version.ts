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
