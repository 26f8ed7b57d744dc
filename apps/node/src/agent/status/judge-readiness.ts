// The rules that decide whether a unit works. They have no clock: `ReadinessTracker` measures the times.

import type { UnitStatus } from "@flotilla/supervisor";
import {
  type FailureCause,
  type Problem,
  type Readiness,
  SET_UP_FAILED,
} from "../../state/readiness.js";
import type { HealthState } from "../health/health-monitor.js";
import { staysDown, wasStopped } from "../host/unit-status.js";
import type { LoadedUnit } from "../reconcile/unit-worker.js";
import { whyNotStarted } from "./completion.js";

/** The fields of a unit's state that say whether it works. */
export interface Verdict {
  readonly readiness: Readiness;
  readonly problem?: Problem;
}

/** The reason why this machine cannot load, unload or prepare a unit. */
export interface Obstacle {
  readonly cause: "unprepared" | "unloadable" | "cannot-unload";
  readonly reason?: string;
}

/** What the agent's other parts know about a unit. */
export interface UnitFacts {
  readonly status: UnitStatus;
  readonly loaded: LoadedUnit;
  /** Undefined if the unit has no health check. */
  readonly health: HealthState | undefined;
  /** It replaces a run that listened on ports, and does not listen yet. */
  readonly awaitsPorts: boolean;
  /** This machine has stopped restarting it, although it should run. */
  readonly gaveUp: boolean;
  readonly obstacle: Obstacle | undefined;
}

/** What follows from a unit's earlier runs, and from the age of the present one. */
export interface UnitHistory {
  /** The present run has been up for long enough to count as started. */
  readonly hasLasted: boolean;
  /** Its start has lacked a required unit for longer than that takes to arrive. */
  readonly hasMissedUnit: boolean;
  /** It has kept crashing, and has not settled since. */
  readonly isLooping: boolean;
  /** Present if the latest attempt that has ended could not execute the program, and the next will not. */
  readonly cannotRun: Problem | undefined;
}

/** The range of all exit codes that the supervisor uses for steps before the program. */
const BEFORE_PROGRAM = { first: 200, last: 245 };
/** A preparation may fail for a passing reason, so it gets this many further attempts. */
const PREPARATIONS_MAX = 4;

/** Returns the verdict on a unit other than a pod. */
export function judgeReadiness(facts: UnitFacts, history: UnitHistory): Verdict {
  const { status, loaded, health, obstacle } = facts;
  const isBlocked = obstacle !== undefined && (!isUp(status) || obstacle.cause === "cannot-unload");
  if (isBlocked) return { readiness: "failed", problem: obstacle };
  if (staysDown(status)) return judgeEnded(facts, history);
  if (status.active === "deactivating" && loaded.launch === undefined) {
    return { readiness: "stopped" };
  }
  if (history.cannotRun) return { readiness: "failed", problem: history.cannotRun };

  const isServing = isUp(status) && takesRequests(facts);
  if (isUp(status) && health === "unhealthy") return failed("unhealthy");
  if (history.isLooping) return crashLoop(isServing);
  if (!isServing) return { readiness: "starting" };
  return { readiness: history.hasLasted ? "stable" : "serving" };
}

/** Tells whether a unit that is up may get requests. DNS and service addresses follow this too. */
export function takesRequests(facts: Pick<UnitFacts, "health" | "awaitsPorts">): boolean {
  const passesCheck = facts.health === undefined || facts.health === "healthy";
  return passesCheck && !facts.awaitsPorts;
}

/** Judges a unit that is down, and that Restart= is not going to start. */
function judgeEnded({ status, loaded, gaveUp }: UnitFacts, history: UnitHistory): Verdict {
  if (status.active === "failed") {
    if (history.cannotRun) return { readiness: "failed", problem: history.cannotRun };
    return failed(gaveUp ? "crash-loop" : "failed");
  }

  // A start that lacks a dependency is repeated once that appears.
  if (loaded.started === "missing") {
    return history.hasMissedUnit ? failed("missing-unit") : { readiness: "starting" };
  }
  if (loaded.launch === undefined) return { readiness: "stopped" };
  if (whyNotStarted(status, loaded) !== undefined) return failed("failed");
  if (loaded.started === undefined) {
    return history.isLooping ? crashLoop(false) : { readiness: "starting" };
  }

  // A stop during the pause after a failed preparation leaves no exit status.
  const wasInterrupted = wasStopped(status) || (status.restarts > 0 && !status.hasFinished);
  return { readiness: wasInterrupted ? "stopped" : "completed" };
}

/** Tells whether a unit has started, which includes its `post_start`, and has not begun to stop. */
export function isUp({ active }: UnitStatus): boolean {
  return active === "active" || active === "reloading";
}

/** Tells whether a unit is between an exit and its automatic restart. */
export function isPaused({ willRestart = false, sub }: UnitStatus): boolean {
  return willRestart || sub.startsWith("auto-restart");
}

/** Tells whether a unit is down after an attempt that has failed before its program began. */
export function wasNotExecuted(status: UnitStatus): boolean {
  const { active, result, exitCode, exitSignal } = status;
  if (active !== "failed" && !isPaused(status)) return false;
  if (exitCode === undefined) return exitSignal === undefined && result === "resources";
  return exitCode >= BEFORE_PROGRAM.first && exitCode <= BEFORE_PROGRAM.last;
}

/** Tells whether a unit is down after an attempt whose repetition would not execute its program either. */
export function cannotRun(status: UnitStatus): boolean {
  if (!wasNotExecuted(status)) return false;
  if (staysDown(status)) return true;

  // A program that waits for its database may use one of the rarer codes itself.
  const { exitCode, restarts } = status;
  return exitCode === undefined ? restarts >= PREPARATIONS_MAX : SET_UP_FAILED.includes(exitCode);
}

function failed(cause: FailureCause): Verdict {
  return { readiness: "failed", problem: { cause } };
}

function crashLoop(serves: boolean): Verdict {
  if (!serves) return failed("crash-loop");
  return { readiness: "failed", problem: { cause: "crash-loop", serves } };
}
