import type { ClusterView } from "./cluster-view.js";
import { launchOf } from "./launch.js";
import type { StateRecord } from "./records.js";

/**
 * Returns the number of a unit's consecutive crashes, or undefined if it has since proved to work, or is
 * not restarted any more. `nowMs` is in milliseconds since the epoch.
 */
export function recentCrashesOf(
  view: ClusterView,
  unit: string,
  { active, health, changedAt, crashes, ended }: StateRecord,
  nowMs: number,
): number | undefined {
  if (crashes !== undefined && ended === undefined) {
    const hasSettled = active === "active" && nowMs - changedAt >= crashes.settleMs;
    if (!hasSettled) return crashes.count;
  }

  // The leader retries a unit that a machine has given up on. Its state then starts afresh.
  const failure = view.failures.get(unit)?.value;
  const isRetried = failure !== undefined && failure.launch === launchOf(view, unit);
  return isRetried && active === "active" && health === "starting" ? failure.count : undefined;
}
