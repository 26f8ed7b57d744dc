import type { UnitModel } from "@flotilla/units";
import { MachineData } from "../data/machine-data.js";
import { ONE_OFF_LABEL } from "../runs/launch.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import type { ClusterPlanner } from "./cluster-planner.js";

interface Source {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/**
 * Tells whether a container that its machine cannot prepare has another one to try. It leaves only for an
 * untried machine, and never leaves data.
 */
export function hasOtherMachine(
  { name: { name }, container }: UnitModel,
  { view, models, planner }: Source,
): boolean {
  if (container?.labels[ONE_OFF_LABEL] !== undefined) return false;
  if (new MachineData(view, models).leftBy(name).length > 0) return false;
  const verdicts = planner.current().explain(name);
  return verdicts.some(({ current, refusals }) => !current && refusals.length === 0);
}
