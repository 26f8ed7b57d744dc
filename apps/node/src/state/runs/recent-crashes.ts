import type { StateRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { launchOf } from "./launch.js";

/** A unit is inactive for a moment during each restart. After this long, it has really ended. */
const BETWEEN_RUNS_MS = 10_000;

/**
 * Returns the number of a unit's consecutive crashes, or undefined if it has since proved to work, or is
 * not restarted any more. `nowMs` is in milliseconds since the epoch.
 */
export function recentCrashesOf(
  view: ClusterView,
  unit: string,
  state: StateRecord,
  nowMs: number,
): number | undefined {
  const launch = launchOf(view, unit);
  if (launch === undefined) return undefined;
  if (isLooping(state, nowMs)) return state.crashes?.count;

  // The leader retries a unit that a machine has given up on. Its state then starts afresh.
  const failure = view.failures.get(unit)?.value;
  const isUnproven = state.active === "active" && state.health === "starting";
  return isUnproven && failure?.launch === launch ? failure.count : undefined;
}

function isLooping({ active, changedAt, crashes, run }: StateRecord, nowMs: number): boolean {
  if (crashes === undefined || active === "failed" || run?.exit !== undefined) return false;

  const lastedMs = nowMs - changedAt;
  if (active === "active") return lastedMs < crashes.settleMs;
  return active !== "inactive" || lastedMs < BETWEEN_RUNS_MS;
}
