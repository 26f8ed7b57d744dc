import type { UnitModel } from "@flotilla/units";
import type { StateRecord } from "../../state/records.js";
import { isUp } from "../../state/runs/run.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Tells whether a container of a pod has failed, and none runs or is going to. Until then the pod's update must
 * wait, because one container may crash only for want of another that is migrating its data.
 */
export function hasCrashedPod(model: UnitModel | undefined, view: ClusterView): boolean {
  const states: StateRecord[] = [];
  for (const container of model?.pod?.containers ?? []) {
    const { name } = container.model.name;
    const [state] = view.states.get(name)?.values() ?? [];
    // A job that another container has pulled in runs without a launch.
    const isLaunched = view.desired.get(name)?.value.state === "launched";
    if (!isLaunched && (state === undefined || !isUp(state.value))) continue;

    // Its state is not yet that of the new version.
    if (state === undefined || state.value.hash !== view.units.get(name)?.value.hash) return false;
    states.push(state.value);
  }
  const hasFailure = states.some(({ active }) => active === "failed");
  return hasFailure && states.every(isOver);
}

/** An init container stays active once it has exited. */
function isOver({ ended, sub }: StateRecord): boolean {
  return ended !== undefined || sub === "exited";
}
