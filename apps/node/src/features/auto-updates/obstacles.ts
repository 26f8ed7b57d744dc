import type { ClusterView } from "../../state/cluster-view.js";
import { withContainers } from "../../state/pods.js";
import { describeConditions, unmetConditions } from "../../state/start-conditions.js";
import { parseUnit } from "../../state/unit-models.js";
import type { UnitGroup } from "../projects/index.js";

/**
 * Returns why an update could fail whatever its image. The new version would be blamed for that, and
 * the data rolled back. `watchers` are the running services that ask for it, and `users` all that get it.
 */
export function obstacleOf(
  watchers: readonly UnitGroup[],
  users: readonly UnitGroup[],
  view: ClusterView,
): string | undefined {
  const units = watchers.flatMap((group) => Object.keys(group.units));
  const unhealthy = units.find((unit) => !isHealthy(unit, view));
  if (unhealthy !== undefined) return `${unhealthy} is not healthy`;
  const models = users
    .flatMap(({ name, content }) => parseUnit(name, content).model ?? [])
    .flatMap(withContainers);
  for (const model of models) {
    const unmet = unmetConditions(model, view).filter(
      ({ unit }) => !models.some(({ name }) => name.name === unit),
    );
    if (unmet.length > 0) return `${model.name.name} would wait for ${describeConditions(unmet)}`;
  }
  return undefined;
}

function isHealthy(unit: string, view: ClusterView): boolean {
  const states = [...(view.states.get(unit)?.values() ?? [])];
  return (
    states.length > 0 &&
    states.every(
      ({ value }) => value.active === "active" && (value.health ?? "healthy") === "healthy",
    )
  );
}
