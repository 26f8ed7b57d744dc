// Whether waiting for an unmet WaitFor= condition is worth it, going by what the machines report.

import type { StartCondition } from "@flotilla/units";
import { modelOf } from "../placement/ties.js";
import { failureCauseOf, isServing, readinessOf } from "../readiness.js";
import type { StateRecord } from "../records.js";
import { launchOf } from "../runs/launch.js";
import { recordedRunOf } from "../runs/run-record.js";
import { awaitsRecords } from "../units/pods.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isHopeless, launchedOf, unmetConditions, waitOf } from "./start-conditions.js";

/**
 * The prospect of an unmet condition.
 *
 * - `starting`: a live machine has the unit. It will serve or fail within its own time limits.
 * - `unknown`: the unit has no live machine, or is a job that runs. Nothing limits that.
 * - `failing`: the unit has crashed, is unhealthy or cannot start, but may recover.
 * - `hopeless`: the condition stays unmet until a command starts the unit.
 */
export type Prospect = "starting" | "unknown" | "failing" | "hopeless";

const BEST_FIRST: readonly Prospect[] = ["starting", "unknown", "failing"];

/** Returns the prospect of an unmet condition. A template has that of its best instance. */
export function prospectOf(
  condition: StartCondition,
  view: ClusterView,
  models: UnitModels,
  visited: ReadonlySet<string> = new Set(),
): Prospect {
  const { unit, state } = condition;
  if (isHopeless(condition, view)) return "hopeless";
  if (state === "completed" || visited.has(unit)) return "unknown";
  if (awaitsRecords(unit, view)) return "starting";

  const path = new Set([...visited, unit]);
  const prospects = launchedOf(unit, view).flatMap((name) => {
    const states = [...(view.states.get(name)?.values() ?? [])];
    if (states.length === 0) return hasLiveMachine(name, view, models) ? "starting" : "unknown";
    return states.map(({ value }) =>
      value.launched ? afterStart(name, value, view) : beforeStart(name, value, view, models, path),
    );
  });
  return BEST_FIRST.find((prospect) => prospects.includes(prospect)) ?? "unknown";
}

/** The leader places the containers of a pod a moment after the pod. */
function hasLiveMachine(name: string, view: ClusterView, models: UnitModels): boolean {
  const pod = modelOf(name, view, models)?.container?.pod?.unit;
  const machine = view.schedule.get(pod ?? name)?.value.machine;
  return machine !== undefined && view.machines.has(machine);
}

function afterStart(name: string, state: StateRecord, view: ClusterView): Prospect {
  // Its condition is unmet only because the state may be from before a power loss.
  if (isServing(state)) return "starting";
  // The machine has yet to begin a launch that follows the one that it reports.
  if (state.ended !== undefined && state.ended !== launchOf(view, name)) return "starting";

  // Each restart resets the limits of the health check.
  const hasExited = state.ended !== undefined || state.restarts > 0;
  return hasExited || readinessOf(state) === "failed" ? "failing" : "starting";
}

/** A unit that waits for its first start has the prospect of its own conditions. */
function beforeStart(
  name: string,
  state: StateRecord,
  view: ClusterView,
  models: UnitModels,
  visited: ReadonlySet<string>,
): Prospect {
  const cause = failureCauseOf(state);
  if (cause === "unloadable" || cause === "unprepared") return "failing";

  const model = modelOf(name, view, models);
  if (model === undefined || waitOf(recordedRunOf(view, name)) !== "conditions") return "starting";
  const isUnderWay = unmetConditions(model, view).every(
    (condition) => prospectOf(condition, view, models, visited) === "starting",
  );
  return isUnderWay ? "starting" : "unknown";
}
