import type { UnitModel } from "@flotilla/units";
import type { StateRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Tells whether a container of a pod has crashed, and no other one can still be migrating data. Until then the
 * pod's update must wait, because a container may crash only for want of a database that is migrating.
 */
export function hasCrashedPod(model: UnitModel | undefined, view: ClusterView): boolean {
  const states: StateRecord[] = [];
  for (const container of model?.pod?.containers ?? []) {
    const { name } = container.model.name;
    if (view.desired.get(name)?.value.state !== "launched") continue;

    const [state] = view.states.get(name)?.values() ?? [];
    // Its state is not yet that of the new version.
    if (state === undefined || state.value.hash !== view.units.get(name)?.value.hash) return false;
    states.push(state.value);
  }
  return states.some(hasCrashed) && !states.some(mayBeMigrating);
}

function hasCrashed({ active, sub, restarts }: StateRecord): boolean {
  return active === "failed" || sub === "auto-restart" || restarts > 0;
}

/** Tells whether a container runs or has yet to start. Only a passing health check shows that it has migrated. */
function mayBeMigrating(state: StateRecord): boolean {
  const isOver = state.ended !== undefined || state.sub === "exited" || hasCrashed(state);
  return !isOver && state.health !== "healthy";
}
