import { namedBy, STOPS_WITH, type UnitModel } from "@flotilla/units";
import { withPodContainers } from "./plan-removal.js";
import type { ProjectUnit } from "./project-reader.js";
import type { ProjectState } from "./project-state.js";

/**
 * Adds the units that systemd stops together with these, and the containers of the pods among them. The
 * dependencies in `nextModels` count besides those of the deployed files.
 */
export function withDependants(
  units: readonly ProjectUnit[],
  state: ProjectState,
  nextModels: readonly UnitModel[] = [],
): ProjectUnit[] {
  const models = [...state.units.flatMap(({ model }) => model ?? []), ...nextModels];
  const found = new Set(withPodContainers(units, state));
  // The loop also visits the units that it adds.
  for (const { name } of found) {
    const names = models
      .filter((model) => namedBy(model, STOPS_WITH).includes(name))
      .map((model) => model.name.name);
    const dependants = state.units.filter((unit) => names.includes(unit.name));
    for (const unit of withPodContainers(dependants, state)) found.add(unit);
  }
  return [...found];
}
