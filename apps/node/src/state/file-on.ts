import type { ClusterView } from "./cluster-view.js";
import type { RolloutRecord, UnitRecord } from "./records.js";

/**
 * The unit's file as a machine is to have it: while a global unit is rolled out, one machine after the other
 * gets another file than the unit's own.
 */
export function fileOn(view: ClusterView, unit: string, machine: string): UnitRecord | undefined {
  const own = view.units.get(unit)?.value;
  const rollout = view.rollouts.get(unit)?.value;
  if (own === undefined || rollout === undefined) return own;
  const hash = givenIn(rollout, unit, view)[machine];
  const content = hash === undefined ? undefined : rollout.contents[hash];
  return hash === undefined || content === undefined ? own : { hash, content };
}

/** What machines were given in place of the unit's own file. Whoever writes another one ends that. */
export function givenIn(
  { given }: RolloutRecord,
  unit: string,
  view: ClusterView,
): Readonly<Record<string, string>> {
  const revision = view.units.get(unit)?.modRevision;
  return given !== undefined && given.over === revision ? given.files : {};
}
