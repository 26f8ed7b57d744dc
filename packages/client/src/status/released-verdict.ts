// Machines of 0.7.0 report only the facts. This is the one place that makes up for that, both for a
// daemon that reads their states and for a client of such a node.

import type { FailureCause, Readiness, UnitStateInfo } from "../api/units.js";

/** The exit codes for a program that cannot be executed, and a missing mount or device. */
export const SET_UP_FAILED: readonly number[] = [203, 226];

/** After so many consecutive crashes, a unit keeps crashing, although it may only wait for another. */
export const REPEATED_CRASHES = 4;
/** With Compose's default pauses, this many crashes take as long as a loop needs on a later machine. */
const LOOP_CRASHES = 7;

/** A state without a verdict. The API reports `recentCrashes`, and only the store has the last fields. */
export interface ReleasedState
  extends Pick<
    UnitStateInfo,
    | "active"
    | "sub"
    | "restarts"
    | "launched"
    | "health"
    | "notStarted"
    | "recentCrashes"
    | "container"
  > {
  readonly crashes?: { readonly count: number };
  readonly awaitsPorts?: boolean;
  readonly unprepared?: boolean;
  readonly done?: boolean;
  readonly ended?: string;
  readonly wasStopped?: boolean;
}

/** Returns the readiness that a state without a verdict stands for. */
export function derivedReadiness(state: ReleasedState): Readiness {
  const { active, health = "healthy" } = state;
  if (derivedCause(state) !== undefined) return "failed";
  if (active === "active" || active === "reloading") {
    return health === "healthy" && !state.awaitsPorts ? "stable" : "starting";
  }
  if (state.done || (state.ended !== undefined && !state.wasStopped)) return "completed";
  return state.launched && state.ended === undefined ? "starting" : "stopped";
}

/** Returns why a unit without a verdict has failed, or undefined if it has not. */
export function derivedCause(state: ReleasedState): FailureCause | undefined {
  const { active, sub, health, notStarted, crashes, container } = state;
  const isDown = active === "failed" || /^auto-restart/.test(sub);
  if (isDown && state.unprepared) return "unprepared";
  if (isDown && SET_UP_FAILED.includes(container?.exitCode ?? 0)) return "cannot-run";
  if (active === "inactive" && notStarted === "missing") return "missing-unit";
  if (active === "failed" || (active === "inactive" && notStarted !== undefined)) return "failed";

  const isLooping = state.recentCrashes !== undefined || (crashes?.count ?? 0) >= LOOP_CRASHES;
  if (isDown) return isLooping ? "crash-loop" : undefined;
  return health === "unhealthy" && active !== "inactive" ? "unhealthy" : undefined;
}

/** Tells whether a unit without a verdict is down after repeated crashes. */
export function derivedKeepsCrashing({ sub, restarts }: ReleasedState): boolean {
  return sub === "auto-restart" && restarts >= REPEATED_CRASHES;
}

/** Returns what a unit without a verdict has yet to outlast, because its machine has not timed it. */
export function unmeasuredPeriodOf(state: ReleasedState): "recovery" | "start" | undefined {
  if (state.restarts > 0) return "recovery";
  return state.health === "healthy" ? undefined : "start";
}
