import { NEEDS, namedBy } from "@flotilla/units";
import { modelOf } from "../placement/ties.js";
import { runOf } from "../runs/run.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/**
 * Finds a unit that this one requires, directly or not, and that was stopped on purpose after this one's
 * launch. No retry or boot may start this one then, because a start also starts the required units.
 */
export function stoppedDependency(
  name: string,
  view: ClusterView,
  models: UnitModels,
): string | undefined {
  const revisionOf = (unit: string): number => view.desired.get(unit)?.modRevision ?? 0;
  const required = new Set([name]);
  // The iteration also visits the entries that it adds.
  for (const unit of required) {
    if (revisionOf(unit) > revisionOf(name)) {
      const run = runOf(view, unit);
      if (run.type === "stopped" && run.by !== "machine") return unit;
    }
    const model = modelOf(unit, view, models);
    for (const other of model ? namedBy(model, NEEDS) : []) required.add(other);
  }
  return undefined;
}
