import type { PostAllowedMachines } from "@flotilla/client";
import { Scheduler } from "@flotilla/scheduler";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import { jobFrom, machineOf } from "../../../state/placement/cluster-state.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { isPermanentRefusal } from "../../volumes/index.js";
import { readFile } from "./wanted.js";

/**
 * Returns the IDs of the machines that each service's file allows, by its unit. Other units and the places
 * of volumes do not count, because a client asks in order to place data. Throws NodeError `bad-unit` if a
 * file is not the project's.
 */
export function allowedMachines(
  project: string,
  { services }: PostAllowedMachines,
  view: ClusterView,
): Record<string, string[]> {
  const machines = upMachinesWith(view, "containers").map((machine) => machineOf(machine));

  const allowedFor = (unit: string, content: string): string[] => {
    readFile(unit, content, { project });

    // Ask a scheduler that knows only the first replica.
    const name = unit.replace("@.", "@1.");
    const job = jobFrom(name, "launched", parseUnit(name, content));
    return Scheduler.of({ machines, units: job ? [job] : [] })
      .explain(name)
      .filter(({ refusals }) => !refusals.some(({ option }) => isPermanentRefusal(option)))
      .map(({ machine }) => machine);
  };
  return Object.fromEntries(services.map(({ unit, content }) => [unit, allowedFor(unit, content)]));
}
