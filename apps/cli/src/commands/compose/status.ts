import type { UnitInfo, UnitStateInfo } from "@flotilla/client";

/** The state of one container, in the words of `ps`. */
export type Status =
  | "stopped"
  | "unplaced"
  | "pending"
  | "starting"
  | "running"
  | "healthy"
  | "unhealthy"
  | "restarting"
  | "stopping"
  | "exited"
  | "completed"
  | "failed";

/** Reduces a unit and its state on one machine to one word. */
export function statusOf(unit: UnitInfo, state: UnitStateInfo | undefined): Status {
  if (unit.desired !== "launched") return state?.active === "deactivating" ? "stopping" : "stopped";
  if (unit.finished) return "completed";
  if (unit.exited && state === undefined) return "exited";
  if (state === undefined) return unit.unplaced === undefined ? "pending" : "unplaced";
  const { active, sub, health, launched, notStarted } = state;
  if (active === "deactivating") return "stopping";
  // The state may still be that of an earlier file or run.
  if (!launched || (!unit.global && unit.current !== "launched")) return "pending";
  if (sub === "auto-restart") return "restarting";
  if (active === "failed") return "failed";
  if (active === "inactive") return notStarted === undefined ? "exited" : "failed";
  if (active === "activating" || health === "starting" || health === "unready") return "starting";
  return health ?? "running";
}

/** Returns true for a container that is up and passes its health check, if it has one. */
export function isServing(status: Status): boolean {
  return status === "running" || status === "healthy";
}

/** Returns a unit's states: one for each machine if it is global, and otherwise exactly one. */
export function statesOf(
  unit: UnitInfo,
  states: readonly UnitStateInfo[],
): readonly (UnitStateInfo | undefined)[] {
  const own = states.filter(({ name }) => name === unit.name);
  if (unit.global && own.length > 0) return own;
  return [own.find(({ machine }) => machine === unit.target)];
}
