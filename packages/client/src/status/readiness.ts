// Reads a machine's verdict on a unit. Clients judge no unit themselves.

import type { FailureCause, Readiness, UnitStateInfo } from "../api/units.js";

const OBSTACLES: readonly FailureCause[] = ["unloadable", "unprepared", "cannot-run"];

/** Returns a machine's verdict on a unit. */
export function readinessOf(state: UnitStateInfo): Readiness {
  return state.readiness ?? derivedReadiness(state);
}

/** Returns why a unit has failed, or undefined if it has not. */
export function failureCauseOf(state: UnitStateInfo): FailureCause | undefined {
  if (state.readiness === undefined) return derivedCause(state);
  return state.readiness === "failed" ? (state.problem?.cause ?? "failed") : undefined;
}

/** Returns why a machine cannot load, prepare or set up a unit, if that is its problem. */
export function startObstacleOf({ problem }: UnitStateInfo): string | undefined {
  return problem !== undefined && OBSTACLES.includes(problem.cause) ? problem.reason : undefined;
}

// A node of 0.7.0 reports only the facts. Nothing but these two functions makes up for that.

function derivedReadiness(state: UnitStateInfo): Readiness {
  const { active, health = "healthy" } = state;
  if (derivedCause(state) !== undefined) return "failed";
  if (active === "inactive" || active === "deactivating") return "stopped";
  return active !== "activating" && health === "healthy" ? "stable" : "starting";
}

function derivedCause(state: UnitStateInfo): FailureCause | undefined {
  const { active, sub, health, notStarted, recentCrashes } = state;
  if (active === "failed") return "failed";
  if (active === "inactive") return notStarted === undefined ? undefined : "failed";
  if (sub.startsWith("auto-restart")) return recentCrashes === undefined ? undefined : "crash-loop";
  return health === "unhealthy" ? "unhealthy" : undefined;
}
