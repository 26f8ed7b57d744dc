import type { RolloutRecord, UnitRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/**
 * Returns the unit file that a machine should run. During the rollout of a global unit, machines
 * get a different file one after another.
 */
export function fileOn(view: ClusterView, unit: string, machine: string): UnitRecord | undefined {
  const own = view.units.get(unit)?.value;
  const rollout = view.rollouts.get(unit)?.value;
  if (own === undefined || rollout === undefined) return own;
  const hash = givenIn(rollout, unit, view)[machine];
  const content = hash === undefined ? undefined : rollout.contents[hash];
  return hash === undefined || content === undefined ? own : { hash, content };
}

/**
 * Returns the hashes that a rollout gave to machines instead of the unit's own file. Writing the
 * unit's record again invalidates them.
 */
export function givenIn(
  { given }: RolloutRecord,
  unit: string,
  view: ClusterView,
): Readonly<Record<string, string>> {
  const revision = view.units.get(unit)?.modRevision;
  return given !== undefined && given.over === revision ? given.files : {};
}
