import { stateOnTarget } from "../placement/arrivals.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isBatch, launchOf, timedRunOf } from "./launch.js";
import { recordedRunOf } from "./run-record.js";

/** Tells whether a drain waits for a unit to end. */
export function delaysDrain(unit: string, view: ClusterView, models: UnitModels): boolean {
  const machine = view.machines.get(view.schedule.get(unit)?.value.machine ?? "")?.value;
  if (machine?.availability !== "draining" || !machine.schedulable) return false;
  return isJobAtWork(unit, view, models);
}

/**
 * Tells whether a move would lose a unit's work, and repeat it on the next machine. That applies to a
 * running job, also one of a timer or of `compose run`.
 */
export function isJobAtWork(unit: string, view: ClusterView, models: UnitModels): boolean {
  const file = view.units.get(unit)?.value;
  const { active, sub, mainPid = 0 } = stateOnTarget(unit, view) ?? {};
  const isInProgress = mainPid > 0 || (active === "activating" && sub !== "auto-restart");
  if (file === undefined) return false;
  if (!isInProgress) return lacksResult(unit, view);

  const { model, oneOff } = models.get(unit, file);
  if (model === undefined || model.service?.restart === "always") return false;
  return isBatch(model) || timedRunOf(view, unit) !== undefined || oneOff?.command === "compose";
}

/** Tells whether a single run has ended, but only its state says so. That state would be lost in a move. */
export function lacksResult(unit: string, view: ClusterView): boolean {
  const state = stateOnTarget(unit, view);
  if (state?.ended === undefined || state.ended !== launchOf(view, unit)) return false;
  if (state.gaveUp || state.unprepared) return false;
  const run = recordedRunOf(view, unit);
  return run?.once === true && run.outcome === undefined;
}
