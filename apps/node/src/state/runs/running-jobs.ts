import { stateOnTarget } from "../placement/arrivals.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isBatch, timedRunOf } from "./launch.js";

/**
 * Tells whether a drain waits for a unit to end, because a move would lose its work. That applies to
 * a running job, also one of a timer or of `compose run`.
 */
export function delaysDrain(unit: string, view: ClusterView, models: UnitModels): boolean {
  const machine = view.machines.get(view.schedule.get(unit)?.value.machine ?? "")?.value;
  if (machine?.availability !== "draining" || !machine.schedulable) return false;

  const file = view.units.get(unit)?.value;
  const { active, sub, mainPid = 0 } = stateOnTarget(unit, view) ?? {};
  const isInProgress = mainPid > 0 || (active === "activating" && sub !== "auto-restart");
  if (file === undefined || !isInProgress) return false;

  const { model, oneOff } = models.get(unit, file);
  if (model === undefined || model.service?.restart === "always") return false;
  return isBatch(model) || timedRunOf(view, unit) !== undefined || oneOff?.command === "compose";
}
