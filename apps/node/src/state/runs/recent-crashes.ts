import { failureCauseOf, isRestarting, isTimedByMachine } from "../readiness.js";
import type { StateRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { launchOf } from "./launch.js";

/**
 * Returns the number of a unit's consecutive crashes, or undefined if it has since proved to work, or is
 * not restarted any more.
 */
export function recentCrashesOf(
  view: ClusterView,
  unit: string,
  state: StateRecord,
): number | undefined {
  if (launchOf(view, unit) === undefined || state.active === "failed") return undefined;
  if (state.crashes !== undefined && (isTimedByMachine(state) || isRestarting(state))) {
    return state.crashes.count;
  }

  // The leader retries a unit that a machine has given up on. The machine's count then starts afresh.
  return failureCauseOf(state) === "crash-loop" ? view.failures.get(unit)?.value.count : undefined;
}
