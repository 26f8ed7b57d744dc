import { Scheduler } from "@flotilla/scheduler";
import type { UnitDefinition } from "@flotilla/units/internal";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import { jobFrom, machineOf } from "../../../state/placement/cluster-state.js";
import { factsOf } from "../../../state/units/definitions.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { isPermanentRefusal } from "../../volumes/index.js";
import { checkDefinition } from "./wanted.js";

/**
 * Returns the IDs of the machines that each service's file allows, by its unit. Other units and the places
 * of volumes do not count, because a client asks in order to place data. Throws NodeError `bad-unit` if a
 * file is not the project's.
 */
export function allowedMachines(
  project: string,
  definitions: readonly UnitDefinition[],
  view: ClusterView,
): Record<string, string[]> {
  const machines = upMachinesWith(view, "containers").map((machine) => machineOf(machine));

  const allowedFor = (definition: UnitDefinition): string[] => {
    checkDefinition(definition, { project });

    // Ask a scheduler that knows only the first replica.
    const name = definition.name.replace("@.", "@1.");
    const job = jobFrom(name, "launched", factsOf(definition, name));
    return Scheduler.of({ machines, units: job ? [job] : [] })
      .explain(name)
      .filter(({ refusals }) => !refusals.some(({ option }) => isPermanentRefusal(option)))
      .map(({ machine }) => machine);
  };
  return Object.fromEntries(
    definitions.map((definition) => [definition.name, allowedFor(definition)]),
  );
}
