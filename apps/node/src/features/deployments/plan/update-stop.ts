import type { ClusterView } from "../../../state/view/cluster-view.js";

/** The automatic update that has stopped a unit before its checkpoint. */
export interface UpdateStop {
  readonly project: string;
  /** The revision that the update replaces. */
  readonly revision: number;
}

/**
 * Returns the update that has stopped a unit, unless the unit was started since. An update that fails
 * or is cancelled leaves it stopped, because the old version must not start on migrated data unasked.
 */
export function updateStopOf(view: ClusterView, unit: string): UpdateStop | undefined {
  const { state, run = "", updateStop } = view.desired.get(unit)?.value ?? {};
  return state === "loaded" && updateStop?.run === run ? updateStop : undefined;
}
