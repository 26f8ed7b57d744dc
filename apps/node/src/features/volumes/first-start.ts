import type { Tie } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import type { Records } from "../../state/records.js";
import { withContainers } from "../../state/units/pods.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { keptCopies } from "./copies.js";

// An anonymous volume does not normally tie its unit to a machine. One that a deployment has filled
// does until the unit has started there, or the unit could start empty beside the data meant for it.

/** Returns the machine on which a unit or one of its pod's containers must start first. */
export function firstStartTie(model: UnitModel, view: ClusterView): Tie | undefined {
  if (view.records.sticky.size === 0 || model.fleet.global) return undefined;
  const home = withContainers(model)
    .map(({ name }) => view.records.sticky.get(name.name)?.value)
    .find((one) => one?.untilStart);
  return (
    home && { machine: home.machine, reason: `its anonymous volume is on ${home.machineName}` }
  );
}

/** Tells whether a record ties its unit to a volume that exists, and that the unit has yet to use. */
export function awaitsFirstStart(
  unit: string,
  { machine, untilStart }: Records["sticky"],
  view: ClusterView,
): boolean {
  if (!untilStart) return false;
  const state = view.states.get(unit)?.get(machine)?.value;
  if (state !== undefined && (state.mainPid > 0 || state.done === true)) return false;
  // The machine reports the volume only once it has installed it.
  const isStaged = view.constraints.some((rule) => rule.hasStagedData?.(unit, view));
  return isStaged || keptCopies(view).some((one) => one.unit === unit && one.machine === machine);
}
