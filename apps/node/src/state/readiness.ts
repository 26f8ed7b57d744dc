// The one answer to "does this unit work?". The unit's machine decides, and everything else reads.

import {
  derivedCause,
  derivedKeepsCrashing,
  derivedReadiness,
  REPEATED_CRASHES,
  SET_UP_FAILED,
  unmeasuredPeriodOf,
} from "@flotilla/client/internal/status";
import type { FailureCause, Readiness } from "./kinds/unit-state.js";
import type { StateRecord } from "./records.js";

export type { FailureCause, Readiness };
export { REPEATED_CRASHES, SET_UP_FAILED };

/** Why a unit has failed. */
export type Problem = NonNullable<StateRecord["problem"]>;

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

/** Tells whether a unit has exited and is restarted, and its machine has not found it stable since. */
export function isRecovering(state: StateRecord | undefined): boolean {
  return isRestarting(state) || state?.recovery !== undefined;
}

/** Tells whether a unit's machine has seen it crash repeatedly, and it has not recovered since. */
export function keepsCrashing(state: StateRecord | undefined): boolean {
  if (state === undefined) return false;
  if (failureCauseOf(state) === "crash-loop" || state.recovery === "repeated") return true;
  return !isTimedByMachine(state) && derivedKeepsCrashing(state);
}

/** Tells whether a unit's machine has measured how long it has been up. Those of 0.7.0 do not. */
export function isTimedByMachine(state: StateRecord | undefined): boolean {
  return state?.readiness !== undefined;
}

/**
 * Returns how long a reader must see a unit up before it may trust `stable`, in milliseconds. It is 0 unless
 * the unit's machine does not measure that. `isKnown` says that the unit has been running for a while.
 */
export function unmeasuredMsOf(state: StateRecord, isKnown: boolean): number {
  const period = isTimedByMachine(state) ? undefined : unmeasuredPeriodOf(state);
  if (period === "recovery") return RECOVERED_MS;
  return period === "start" && !isKnown ? STABLE_MS : 0;
}
