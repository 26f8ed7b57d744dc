import type { UnitModel } from "@flotilla/units";
import { ONE_OFF_LABEL } from "../runs/launch.js";
import type { ClusterPlanner } from "./cluster-planner.js";

interface Source {
  readonly planner: ClusterPlanner;
}

/**
 * Tells whether a container that its machine cannot prepare has another one to try. It leaves only for an
 * untried machine, and never if its data ties it.
 */
export function hasOtherMachine(
  { name: { name }, container }: UnitModel,
  { planner }: Source,
): boolean {
  if (container?.labels[ONE_OFF_LABEL] !== undefined) return false;
  const verdicts = planner.current().explain(name);
  return verdicts.some(({ current, refusals }) => !current && refusals.length === 0);
}
