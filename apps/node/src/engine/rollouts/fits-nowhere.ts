import type { MachineVerdict, Refusal, Resources } from "@flotilla/scheduler";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { jobOf } from "../../state/placement/cluster-state.js";
import { lostMachineOf } from "../../state/placement/departures.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

interface Source {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

const RESOURCES: readonly (keyof Resources)[] = ["cpu", "memory", "tasks"];

/**
 * Tells whether a unit's file asks for labels or a size that no machine has, so that it would wait in vain.
 * A machine that is only busy may get room, as when the same deployment shrinks another service.
 */
export function fitsNowhere(unit: string, { view, models, planner }: Source): boolean {
  // Its own machine may return.
  if (lostMachineOf(view, unit) !== undefined) return false;
  if (view.constraints.some((rule) => rule.addsMachines?.(view))) return false;

  // Only the machine with its data counts. There is none while that is being moved or restored.
  const verdicts = planner.current().explain(unit);
  const candidates = verdicts.filter((verdict) => !refuses(verdict, "MachineID"));

  const { requests = {} } = jobOf(unit, view, models) ?? {};
  const isTooSmall = ({ machine }: MachineVerdict): boolean => {
    const { capacity = {} } = view.machines.get(machine)?.value ?? {};
    return RESOURCES.some((name) => (requests[name] ?? 0) > (capacity[name] ?? Infinity));
  };
  return (
    candidates.length > 0 &&
    candidates.every(
      (verdict) =>
        refuses(verdict, "MachineMetadata") || refuses(verdict, "Reserved") || isTooSmall(verdict),
    )
  );
}

function refuses({ refusals }: MachineVerdict, option: Refusal["option"]): boolean {
  return refusals.some((refusal) => refusal.option === option);
}
