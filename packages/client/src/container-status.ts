import type { ContainerStatus } from "./api/deployments.js";
import type { UnitInfo, UnitStateInfo } from "./api/units.js";

/** Reduces a unit and its state on one machine to one word. */
export function containerStatus(unit: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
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

/** Returns a unit's states: one for each machine if it is global, and otherwise exactly one. */
export function statesOfUnit(
  unit: UnitInfo,
  states: readonly UnitStateInfo[],
): readonly (UnitStateInfo | undefined)[] {
  const own = states.filter(({ name }) => name === unit.name);
  if (unit.global && own.length > 0) return own;
  return [own.find(({ machine }) => machine === unit.target)];
}
