import { NEEDS, namedBy } from "@flotilla/units";
import type { ClusterView } from "./cluster-view.js";
import { runOf } from "./run.js";
import { modelOf } from "./ties.js";
import type { UnitModels } from "./unit-models.js";

/**
 * Tells whether a unit requires, directly or not, one that was stopped on purpose after its own launch.
 * It must not be retried then, because a start also starts the required units on its machine.
 */
export function hasStoppedDependency(name: string, view: ClusterView, models: UnitModels): boolean {
  const revisionOf = (unit: string): number => view.desired.get(unit)?.modRevision ?? 0;
  const required = new Set([name]);
  // The iteration also visits the entries that it adds.
  for (const unit of required) {
    if (revisionOf(unit) > revisionOf(name)) {
      const run = runOf(view, unit);
      if (run.type === "stopped" && run.by !== "machine") return true;
    }
    const model = modelOf(unit, view, models);
    for (const other of model ? namedBy(model, NEEDS) : []) required.add(other);
  }
  return false;
}
