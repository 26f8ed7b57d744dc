import type { ContainerStatus } from "../api/deployments/progress.js";
import type { UnitInfo, UnitStateInfo } from "../api/units.js";
import { composeServiceOf, containerName, type PlacedUnit } from "./container-name.js";
import { containerStatus } from "./container-status.js";
import { failureCauseOf, startObstacleOf } from "./readiness.js";

/** The reason why a container that should run does not work. */
export type ContainerProblem = "unplaced" | "blocked" | "failed" | "crashing" | "unhealthy";

/** The verdict on one replica of a service. */
export interface ContainerVerdict extends PlacedUnit {
  /** Docker Compose's name for the container. Any other unit keeps its own. */
  readonly name: string;
  /** Unlike `containerStatus`, it stays `restarting` between the crashes of a loop. */
  readonly status: ContainerStatus;
  readonly problem?: ContainerProblem;
  /** Present with `problem`: words that follow the name, such as `exited with code 1`. */
  readonly reason?: string;
}

type Judgement = Pick<ContainerVerdict, "status" | "problem" | "reason">;

/** Judges one replica. `pod` is the unit of its pod, which is placed and waits for it. */
export function judgeContainer(placed: PlacedUnit, pod: UnitInfo | undefined): ContainerVerdict {
  const name = composeServiceOf(placed.unit) ? containerName(placed) : placed.unit.name;
  return { ...placed, name, ...judge(placed, pod) };
}

function judge({ unit, state }: PlacedUnit, pod: UnitInfo | undefined): Judgement {
  const status = containerStatus(unit, state);
  if (unit.desired !== "launched" || status === "completed") return { status };

  const isWaiting = status === "pending" || status === "unplaced";
  const unplaced = unit.unplaced ?? pod?.unplaced;
  if (isWaiting && unplaced !== undefined) {
    return { status: "unplaced", problem: "unplaced", reason: `cannot be placed: ${unplaced}` };
  }
  const blockedBy = unit.blockedBy ?? pod?.blockedBy;
  if (isWaiting && blockedBy !== undefined) {
    const reason = `waits for ${blockedBy}, which does not run`;
    return { status, problem: "blocked", reason };
  }

  // The old run may fail as it stops, which says nothing about the next.
  if (unit.replacing) {
    return { status: status === "failed" || status === "exited" ? "pending" : status };
  }

  const obstacle = state && startObstacleOf(state);
  if (obstacle !== undefined) {
    const shown = status === "restarting" ? status : "failed";
    return { status: shown, problem: "failed", reason: `cannot start: ${obstacle}` };
  }
  if (status === "failed") {
    return { status, problem: "failed", reason: interruptionOf(unit) ?? failureOf(state) };
  }
  if (state !== undefined && isCrashing(status, state)) {
    return { status: "restarting", problem: "crashing", reason: crashesOf(state) };
  }
  if (status === "unhealthy") return { status, problem: "unhealthy", reason: "is unhealthy" };
  return { status };
}

/** Users also learn of a single crash, and of a loop that is between two crashes and serves. */
function isCrashing(status: ContainerStatus, state: UnitStateInfo): boolean {
  if (failureCauseOf(state) === "crash-loop" || state.recentCrashes !== undefined) return true;
  // Some workers exit after a batch of work, and leave the rest to their restart policy.
  return status === "restarting" && state.container?.exitCode !== 0;
}

/** Returns the reason for a run that has ended with its machine. The exit code of such a run is not the program's. */
export function interruptionOf({ run }: UnitInfo): string | undefined {
  if (run?.type !== "failed" || !run.isInterrupted) return undefined;
  return "was interrupted, because its machine went down";
}

function failureOf(state: UnitStateInfo | undefined): string {
  if (state?.notStarted !== undefined && state.active === "inactive") return "could not be started";
  return exitOf(state) ?? "has failed";
}

function crashesOf(state: UnitStateInfo): string {
  const exit = exitOf(state);
  const { recentCrashes = 0 } = state;
  if (recentCrashes < 2) return `${exit ?? "has failed"} and is restarting`;

  const loop = `has crashed ${recentCrashes} times in a row`;
  return exit === undefined ? loop : `${loop}, and last ${exit}`;
}

/** The supervisor's exit codes for a program that it could not execute, or a container that it could not set up. */
const NEVER_RAN = [203, 226];
const KILLED = 137;

function exitOf(state: UnitStateInfo | undefined): string | undefined {
  const { exitCode, startedAt, finishedAt = 0, oomKilledAt = 0 } = state?.container ?? {};
  if (exitCode === undefined) return undefined;
  if (NEVER_RAN.includes(exitCode) && startedAt === undefined) return "could not run its command";

  // The kernel's kill and the exit are reported apart.
  const isOutOfMemory = exitCode === KILLED && Math.abs(finishedAt - oomKilledAt) < 5_000;
  return isOutOfMemory && oomKilledAt > 0 ? "ran out of memory" : `exited with code ${exitCode}`;
}
