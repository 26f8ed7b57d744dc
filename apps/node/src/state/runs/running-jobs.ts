import { stateOnTarget } from "../placement/arrivals.js";
import type { StateRecord } from "../records.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isBatch, launchOf, timedRunOf } from "./launch.js";
import { recordedRunOf } from "./run-record.js";

/**
 * Tells whether a drain waits for a unit to end, because a move would lose its work. That applies to
 * a running job, also one of a timer or of `compose run`.
 */
export function delaysDrain(unit: string, view: ClusterView, models: UnitModels): boolean {
  const machine = view.machines.get(view.schedule.get(unit)?.value.machine ?? "")?.value;
  if (machine?.availability !== "draining" || !machine.schedulable) return false;

  const file = view.units.get(unit)?.value;
  const state = stateOnTarget(unit, view);
  const { active, sub, mainPid = 0 } = state ?? {};
  const isInProgress = mainPid > 0 || (active === "activating" && sub !== "auto-restart");
  if (file === undefined) return false;
  if (!isInProgress) return state !== undefined && lacksResult(unit, state, view);

  const { model, oneOff } = models.get(unit, file);
  if (model === undefined || model.service?.restart === "always") return false;
  return isBatch(model) || timedRunOf(view, unit) !== undefined || oneOff?.command === "compose";
}

/** Tells whether a single run has ended, but only its state says so. That state would be lost in a move. */
function lacksResult(unit: string, state: StateRecord, view: ClusterView): boolean {
  if (state.ended === undefined || state.ended !== launchOf(view, unit)) return false;
  if (state.gaveUp || state.unprepared) return false;
  const run = recordedRunOf(view, unit);
  return run?.once === true && run.outcome === undefined;
}
