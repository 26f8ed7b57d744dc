// The states of units that this machine cannot load, prepare or set up.

import type { UnitStatus } from "@flotilla/supervisor";
import type { Problem } from "../../state/readiness.js";
import type { StateRecord } from "../../state/records.js";
import type { LoadFailure } from "../reconcile/load-attempts.js";
import type { Obstacle } from "./judge-readiness.js";

/** An error may quote a whole file, and a state that the store refuses would never be published. */
const REASON_LENGTH_MAX = 400;

/** A runtime's other errors may quote the unit's values, which the role `read` must not see. */
const NAMES_RESOURCE = /^cannot (?:mount|add device) /;

/** Returns the problem of a unit whose program was not executed, with the mount or device at fault. */
export function cannotRunProblem({ setUpFailure = "" }: UnitStatus): Problem {
  if (!NAMES_RESOURCE.test(setUpFailure)) return { cause: "cannot-run" };
  return { cause: "cannot-run", reason: setUpFailure.slice(0, REASON_LENGTH_MAX) };
}

/** Returns an obstacle that fits into a state. */
export function obstacle(cause: Obstacle["cause"], reason: string): Obstacle {
  return { cause, reason: reason.slice(0, REASON_LENGTH_MAX) };
}

/** Returns the state of a unit that the supervisor does not have. */
export function unloadableState({ hash, launch, reason, sinceMs }: LoadFailure): StateRecord {
  return {
    hash,
    launched: launch !== undefined,
    readiness: "failed",
    problem: obstacle("unloadable", reason),
    load: "error",
    active: "failed",
    sub: "failed",
    mainPid: 0,
    restarts: 0,
    changedAt: sinceMs,
  };
}
