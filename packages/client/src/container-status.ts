import type { ContainerStatus } from "./api/deployments.js";
import type { UnitInfo, UnitStateInfo } from "./api/units.js";

/** Reduces a unit and its state on one machine to one word. */
export function containerStatus(unit: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
  if (unit.desired !== "launched") return state?.active === "deactivating" ? "stopping" : "stopped";
  if (unit.finished) return "completed";
  if (unit.exited && state === undefined) return "exited";
  if (state === undefined) return unit.unplaced === undefined ? "pending" : "unplaced";
  // The state may still be that of an earlier file or run.
  const isCurrent = state.launched && (unit.global || unit.current === "launched");
  return isCurrent || state.active === "deactivating" ? runStatus(state) : "pending";
}

/** Reduces the state of one run to one word, whatever the unit's desired state is. */
export function runStatus({ active, sub, health, notStarted }: UnitStateInfo): ContainerStatus {
  if (active === "deactivating") return "stopping";
  if (sub.startsWith("auto-restart")) return "restarting";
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
