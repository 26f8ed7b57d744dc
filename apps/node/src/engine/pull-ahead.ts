import type { ClusterView } from "../state/view/cluster-view.js";

/** Has a machine fetch a unit's images while the container that the unit replaces still serves. */
export interface PullAhead {
  /**
   * Tells whether the old container may stop, and otherwise begins the fetch. That is so once the machine
   * has the images of the unit file `content`, or has failed to get them: its start then reports why.
   */
  isDone(machine: string, content: string): boolean;
}

/** Lets every container stop at once. */
export const NO_PULL_AHEAD: PullAhead = { isDone: () => true };

/** Has a machine fetch the images of all these units at once, and tells whether it is done. */
export function haveImages(
  pullAhead: PullAhead,
  view: Pick<ClusterView, "units">,
  units: readonly string[],
  machine: string,
): boolean {
  const files = units.flatMap((unit) => view.units.get(unit)?.value.content ?? []);
  const pending = files.filter((content) => !pullAhead.isDone(machine, content));
  return pending.length === 0;
}
