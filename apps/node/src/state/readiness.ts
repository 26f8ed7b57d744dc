// The one answer to "does this unit work?". The unit's machine decides, and everything else reads.

import type { FailureCause, Readiness } from "./kinds/unit-state.js";
import type { StateRecord } from "./records.js";

export type { FailureCause, Readiness };

/** Why a unit has failed. */
export type Problem = NonNullable<StateRecord["problem"]>;

/** The exit codes for a program that cannot be executed, and a missing mount or device. */
export const SET_UP_FAILED: readonly number[] = [203, 226];

/** A program without a health check must stay up this long to be `stable`. */
export const STABLE_MS = 1_000;
/** A unit that has been restarted must stay up this long, unless its crashes call for more. */
export const RECOVERED_MS = 10_000;

/** Returns a machine's verdict on a unit. A unit that no machine has reported yet is `starting`. */
export function readinessOf(state: StateRecord | undefined): Readiness {
  if (state === undefined) return "starting";
  return state.readiness ?? derivedReadiness(state);
}

/** Returns why a unit has failed, or undefined if it has not. */
export function failureCauseOf(state: StateRecord | undefined): FailureCause | undefined {
  if (state === undefined || readinessOf(state) !== "failed") return undefined;
  return state.problem?.cause ?? derivedCause(state) ?? "failed";
}

/** Tells whether a unit takes requests. One in a crash loop has failed, but does so between its crashes. */
export function isServing(state: StateRecord | undefined): boolean {
  const readiness = readinessOf(state);
  return readiness === "serving" || readiness === "stable" || state?.problem?.serves === true;
}

/** Tells whether a unit has exited, and its machine is about to start it again. */
export function isRestarting(state: StateRecord | undefined): boolean {
  return state?.sub === "auto-restart";
}

/** Tells whether a unit's machine has measured how long it has been up. Those of 0.7.0 do not. */
export function isTimedByMachine(state: StateRecord | undefined): boolean {
  return state?.readiness !== undefined;
}

// Machines of 0.7.0 report only the facts. No migration can convert those: its `upgrades` would be
// stored, and a state belongs to its machine's lease.

/** With Compose's default pauses, this many crashes take as long as the agent's `LOOP`. */
const LOOP_CRASHES = 7;

/**
 * Returns how long a reader must see a unit up before it may trust `stable`, in milliseconds. It is 0 unless
 * the unit's machine does not measure that. `isKnown` says that the unit has been running for a while.
 */
export function unmeasuredMsOf(state: StateRecord, isKnown: boolean): number {
  if (isTimedByMachine(state)) return 0;
  if (state.restarts > 0) return RECOVERED_MS;
  return isKnown || state.health === "healthy" ? 0 : STABLE_MS;
}

function derivedReadiness(state: StateRecord): Readiness {
  const { active, health = "healthy" } = state;
  if (derivedCause(state) !== undefined) return "failed";
  if (active === "active" || active === "reloading") {
    return health === "healthy" && !state.awaitsPorts ? "stable" : "starting";
  }
  if (state.done || (state.ended !== undefined && !state.wasStopped)) return "completed";
  return state.launched && state.ended === undefined ? "starting" : "stopped";
}

function derivedCause(state: StateRecord): FailureCause | undefined {
  const { active, health, notStarted, crashes, container } = state;
  const isDown = active === "failed" || isRestarting(state);
  if (isDown && state.unprepared) return "unprepared";
  if (isDown && SET_UP_FAILED.includes(container?.exitCode ?? 0)) return "cannot-run";
  if (active === "failed" || (active === "inactive" && notStarted !== undefined)) return "failed";
  if (isDown) return (crashes?.count ?? 0) >= LOOP_CRASHES ? "crash-loop" : undefined;
  return health === "unhealthy" && active !== "inactive" ? "unhealthy" : undefined;
}
