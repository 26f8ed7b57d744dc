import type { KnownFinding } from "@flotilla/client";
import { unitDown } from "@flotilla/client/internal";
import { namedBy, STOPS_WITH } from "@flotilla/units";
import { nameOfMachine } from "../../state/membership/roster.js";
import { modelOf } from "../../state/placement/ties.js";
import { runOf } from "../../state/runs/run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** Finds launched units that have stopped with a dependency. Their states show no failure. */
export function stoppedUnitFindings(view: ClusterView, models: UnitModels): KnownFinding[] {
  return [...view.states].flatMap(([where, states]): KnownFinding[] => {
    const machines = [...states].flatMap(([machine, { value }]) => {
      const run = value.ended === undefined ? undefined : runOf(view, where, machine);
      const isStopped = run?.type === "stopped" && run.by === "machine" && !value.run?.exit;
      return isStopped ? nameOfMachine(view, machine) : [];
    });
    const model = machines.length === 0 ? undefined : modelOf(where, view, models);
    // A pod reports for its containers.
    if (model === undefined || model.container?.pod) return [];
    const needed = namedBy(model, STOPS_WITH).filter((other) => view.units.has(other));
    if (needed.length === 0) return [];
    const down = needed.filter((other) => {
      const { type } = runOf(view, other);
      return type !== "running" && type !== "succeeded";
    });
    return [
      {
        severity: "warning",
        code: "unit-stopped",
        where,
        what: `is launched, but has stopped on ${machines.join(", ")}; it depends on ${needed.join(", ")}`,
        hint: `flotilla start ${[...down, where].join(" ")}`,
        causedBy: needed.map(unitDown),
      },
    ];
  });
}
