import { composeServiceOf } from "@flotilla/client/internal/status";
import { awaitedDependencies } from "../state/ordering/dependencies.js";
import { namesOf, unmetConditions } from "../state/ordering/start-conditions.js";
import { stoppedDependency } from "../state/ordering/stopped-dependency.js";
import { modelOf } from "../state/placement/ties.js";
import { runOf } from "../state/runs/run.js";
import type { ParsedUnit, UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";

/** Returns the units that a unit waits for before it starts. */
export function awaitedUnits(name: string, view: ClusterView, models: UnitModels): string[] {
  const model = modelOf(name, view, models);
  const { needed = [], earlier = [] } = awaitedDependencies(name, view, models) ?? {};
  const unmet = model === undefined ? [] : unmetConditions(model, view);
  // A template is never started itself.
  const instances = unmet
    .flatMap(({ unit }) => namesOf(unit, view))
    .filter((other) => !other.includes("@."));
  return [needed, earlier, instances, stoppedDependency(name, view, models) ?? []].flat();
}

/**
 * Returns a dependency that a waiting unit needs a command for, because none of those that it waits for
 * is about to run. A service of the same project has its name from the Compose file.
 */
export function blockerOf(name: string, view: ClusterView, models: UnitModels): string | undefined {
  const states = [...(view.states.get(name)?.values() ?? [])];
  if (states.every(({ value }) => value.launched)) return undefined;

  const awaited = awaitedUnits(name, view, models);
  const isComing = (other: string): boolean => {
    const { type } = runOf(view, other);
    return type === "waiting" || type === "running";
  };
  const [blocker] = awaited;
  if (blocker === undefined || awaited.some(isComing)) return undefined;

  const composeOf = (unit: string): ParsedUnit["compose"] => {
    const file = view.units.get(unit)?.value;
    return file && composeServiceOf(models.get(unit, file));
  };
  const other = composeOf(blocker);
  return other !== undefined && other.project === composeOf(name)?.project
    ? other.service
    : blocker;
}
