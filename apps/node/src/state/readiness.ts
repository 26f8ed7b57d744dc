// The one answer to "does this unit work?". The unit's machine decides, and everything else reads.

import type { FailureCause, Readiness } from "./kinds/unit-state.js";
import type { StateRecord } from "./records.js";

export type { FailureCause, Readiness };

/** Returns a machine's verdict on a unit. A unit that no machine has reported yet is `starting`. */
export function readinessOf(state: StateRecord | undefined): Readiness {
  if (state === undefined) return "starting";
  return state.readiness ?? derivedReadiness(state);
}

/** Returns why a unit has failed, or undefined if it has not. */
export function failureCauseOf(state: StateRecord | undefined): FailureCause | undefined {
  if (state === undefined || readinessOf(state) !== "failed") return undefined;
  if (state.problem !== undefined) return state.problem.cause;
  if (state.health === "unhealthy") return "unhealthy";
  return state.sub === "auto-restart" ? "crash-loop" : "failed";
}

/** Tells whether a unit takes requests. */
export function isServing(state: StateRecord | undefined): boolean {
  const readiness = readinessOf(state);
  return readiness === "serving" || readiness === "stable";
}

/** Machines of 0.7.0 report only the facts. */
function derivedReadiness(state: StateRecord): Readiness {
  const { active, health = "healthy" } = state;
  if (active === "failed" || health === "unhealthy") return "failed";
  if (active === "inactive" && state.notStarted !== undefined) return "failed";
  if (active === "active" || active === "reloading")
    return health === "healthy" && !state.awaitsPorts ? "stable" : "starting";
  if (state.done) return "completed";
  if (state.crashes !== undefined && state.sub === "auto-restart") return "failed";
  return state.launched && state.ended === undefined ? "starting" : "stopped";
}
