import type { ActiveState } from "../types.js";

/** The operation that a job performs. */
export type JobType = "start" | "verify-active" | "stop" | "restart" | "reload";

/**
 * The one job that does both to a unit in a state, or undefined when they contradict each other
 * (systemd's merge table).
 */
export function mergeJobs(a: JobType, b: JobType, state: ActiveState): JobType | undefined {
  if (a === b) return a;
  if (a === "stop" || b === "stop") return undefined;
  const both = new Set<JobType>([a, b]);
  if (both.has("restart")) return "restart";
  if (!both.has("reload")) return "start";
  // systemd's reload-or-start: what is not up yet is started, and finds the new configuration by that.
  const isUp = state === "active" || state === "reloading";
  return both.has("start") && !isUp ? "start" : "reload";
}

/** Neither up nor on its way up or down. So is what is not there. */
export function isDown(state: ActiveState | undefined): boolean {
  return state === undefined || state === "inactive" || state === "failed";
}

/** Down, or on the way there. */
export function isDownOrLeaving(state: ActiveState): boolean {
  return isDown(state) || state === "deactivating";
}

/** True when a unit in this state already is what the job would make of it. */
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
 * Which of two jobs goes first, when the unit of `earlier` is ordered before that of `later`: a stop
 * always does, and of two stops that of the later unit.
 */
export function goesFirst(_earlier: JobType, later: JobType): "earlier" | "later" {
  return stopsFirst(later) ? "later" : "earlier";
}
