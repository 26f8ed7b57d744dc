import type { ContainerStatus } from "../api/deployments/progress.js";
import type { UnitRun } from "../api/runs.js";
import type { UnitInfo, UnitStateInfo } from "../api/units.js";
import { failureCauseOf, readinessOf } from "./readiness.js";

/** Reduces a unit's run and its state on one machine to one word. */
export function containerStatus(unit: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
  const run = (unit.global ? state?.run : unit.run) ?? UNKNOWN;
  if (run.type === "succeeded" && run.as === "job") return "completed";
  if (state?.active === "deactivating") return "stopping";
  // `flotilla restart` runs a container again before the leader has cleared its result.
  const again = state?.mainPid ? runStatus(state) : undefined;
  switch (run.type) {
    case "created":
      return "stopped";
    case "stopped":
      return run.by === "machine" ? "exited" : "stopped";
    case "succeeded":
      return again ?? "exited";
    case "failed":
      return again ?? "failed";
    case "waiting":
      return waitingStatus(unit, state);
    case "running":
      return reportedStatus(unit, state);
    case "unknown":
      return statusWithoutRun(unit, state);
  }
}

const UNKNOWN: UnitRun = { type: "unknown" };

function waitingStatus({ unplaced }: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
  return state === undefined && unplaced !== undefined ? "unplaced" : "pending";
}

function reportedStatus(unit: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
  // The state may still be that of an earlier file or run.
  const isCurrent = state?.launched && (unit.global || unit.current === "launched");
  if (!isCurrent) return waitingStatus(unit, state);
  // The start of a oneshot service lasts until its program has ended.
  const isExecuting = state.sub === "start" && state.mainPid > 0;
  if (unit.oneOff === undefined) return unit.job && isExecuting ? "running" : runStatus(state);
  // An attached one-off is a oneshot service that remains active, and so keeps its files.
  if (state.sub === "exited") return "exited";
  return isExecuting ? "running" : runStatus(state);
}

/** For a global unit that no machine reports, or a unit whose records the node cannot read. */
function statusWithoutRun(unit: UnitInfo, state: UnitStateInfo | undefined): ContainerStatus {
  if (unit.desired !== "launched") return "stopped";
  if (unit.finished) return "completed";
  return unit.exited && state === undefined ? "exited" : reportedStatus(unit, state);
}

/** Reduces the state of one run to one word, whatever the unit's desired state is. */
export function runStatus(state: UnitStateInfo): ContainerStatus {
  const { active, sub, health } = state;
  if (active === "deactivating") return "stopping";
  if (sub.startsWith("auto-restart")) return "restarting";
  if (active === "failed") return "failed";

  const cause = failureCauseOf(state);
  if (active === "inactive") {
    // A unit is inactive for a moment during each restart.
    const isBetweenRuns = cause === "crash-loop" || cause === "unhealthy";
    return cause === undefined || isBetweenRuns ? "exited" : "failed";
  }
  if (active === "activating") return "starting";
  // A pod stays up even if all of its containers have failed.
  if (cause !== undefined && cause !== "crash-loop") return "unhealthy";
  const serves = cause === undefined ? readinessOf(state) !== "starting" : state.problem?.serves;
  if (!serves) return "starting";
  return health === undefined ? "running" : "healthy";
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
