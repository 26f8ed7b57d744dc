import { downMachines } from "../membership/roster.js";
import { hasEnded, holdsNothing, runOf } from "../runs/run.js";
import type { ClusterView } from "../view/cluster-view.js";

/** A departure can be recorded just before its machine is marked as down. Older ones belong to earlier outages. */
const SAME_OUTAGE_MS = 60_000;

/**
 * Returns the machines that run a unit, or cannot report that they do not. A machine that counts as down
 * may only be partitioned. `pod` is the unit's pod, which moves in its place.
 */
export function mayRunOn(
  view: ClusterView,
  unit: string,
  { isGlobal, pod = unit }: { readonly isGlobal: boolean; readonly pod?: string | undefined },
): string[] {
  const states = view.states.get(unit);
  const target = view.schedule.get(unit)?.value.machine;
  const current = (isGlobal ? [...(states?.keys() ?? [])] : target ? [target] : []).filter((id) => {
    const run = runOf(view, unit, id);
    const active = states?.get(id)?.value.active;
    if (active === undefined) return !holdsNothing(run);
    return (
      (active !== "inactive" && active !== "failed") || (!hasEnded(run) && run.type !== "created")
    );
  });
  // The cluster does not remember which machines had a global unit.
  const lost = isGlobal ? downMachines(view).map(({ id }) => id) : lostMachines(view, pod);
  return [...new Set([...current, ...lost])];
}

/** Returns the machines that went down with a unit, and do not know that it has moved. */
function lostMachines(view: ClusterView, unit: string): string[] {
  const departures = view.records.departure.get(unit)?.value.from ?? [];
  return departures
    .filter(({ cause, machine }) => cause === "machine-down" && !view.machines.has(machine))
    .filter(({ machine, at }) =>
      downMachines(view).some(
        ({ id, since = 0 }) => id === machine && at >= since - SAME_OUTAGE_MS,
      ),
    )
    .map(({ machine }) => machine);
}
