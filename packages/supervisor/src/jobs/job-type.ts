import type { ActiveState } from "../types.js";

/** The operation that a job performs. */
export type JobType = "start" | "verify-active" | "stop" | "restart" | "reload";

/**
 * Merges two jobs for a unit in `state`, following systemd's merge table. Returns undefined if they
 * conflict.
 */
export function mergeJobs(a: JobType, b: JobType, state: ActiveState): JobType | undefined {
  if (a === b) return a;
  if (a === "stop" || b === "stop") return undefined;
  const both = new Set<JobType>([a, b]);
  if (both.has("restart")) return "restart";
  if (!both.has("reload")) return "start";
  // systemd's reload-or-start: starting an inactive unit also loads the new configuration.
  const isUp = state === "active" || state === "reloading";
  return both.has("start") && !isUp ? "start" : "reload";
}

/** True if the unit is inactive, failed or absent. */
export function isDown(state: ActiveState | undefined): boolean {
  return state === undefined || state === "inactive" || state === "failed";
}

/** True if the unit is inactive, failed or deactivating. */
export function isDownOrLeaving(state: ActiveState): boolean {
  return isDown(state) || state === "deactivating";
}

/** True if the job would change nothing for a unit in this state. */
export function isRedundant(type: JobType, state: ActiveState): boolean {
  switch (type) {
    case "start":
    case "verify-active":
      return state === "active" || state === "reloading";
    case "stop":
      return isDown(state);
    case "reload":
      return state === "reloading";
    case "restart":
      return false;
  }
}

/** True when `type` first brings the unit down. */
function stopsFirst(type: JobType): boolean {
  return type === "stop" || type === "restart";
}

/**
 * Decides which job runs first if the unit of `earlier` is ordered before that of `later`. Stops
 * run before starts, and two stops run in reverse order.
 */
export function goesFirst(_earlier: JobType, later: JobType): "earlier" | "later" {
  return stopsFirst(later) ? "later" : "earlier";
}
