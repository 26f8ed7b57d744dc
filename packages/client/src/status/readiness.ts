// Reads a machine's verdict on a unit. Clients judge no unit themselves.

import type { FailureCause, Readiness, UnitStateInfo } from "../api/units.js";
import { derivedCause, derivedReadiness } from "./released-verdict.js";

const OBSTACLES: readonly FailureCause[] = [
  "unloadable",
  "unprepared",
  "cannot-run",
  "cannot-unload",
];

/** Returns a machine's verdict on a unit. */
export function readinessOf(state: UnitStateInfo): Readiness {
  return state.readiness ?? derivedReadiness(state);
}

/** Returns why a unit has failed, or undefined if it has not. */
export function failureCauseOf(state: UnitStateInfo): FailureCause | undefined {
  if (state.readiness === undefined) return derivedCause(state);
  return state.readiness === "failed" ? (state.problem?.cause ?? "failed") : undefined;
}

/** Returns why a machine cannot load, unload, prepare or set up a unit, if that is its problem. */
export function startObstacleOf({ problem }: UnitStateInfo): string | undefined {
  return problem !== undefined && OBSTACLES.includes(problem.cause) ? problem.reason : undefined;
}
