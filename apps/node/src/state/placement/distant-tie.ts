import type { Tie } from "@flotilla/scheduler";
import { isDistant } from "../membership/distant.js";
import { nameOfMachine, wasRemoved } from "../membership/roster.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { selects } from "./belongs-on.js";
import { modelOf } from "./ties.js";

/**
 * Keeps a unit on a distant machine that is down, while no other machine suits it. Usually only the line has
 * failed, and a machine that returned to find the unit unscheduled would stop it.
 */
export function distantTie(unit: string, view: ClusterView, models: UnitModels): Tie | undefined {
  const machine = view.schedule.get(unit)?.value.machine;
  if (machine === undefined || view.machines.has(machine)) return undefined;
  if (!isDistant(view, machine) || wasRemoved(view, machine)) return undefined;

  const model = modelOf(unit, view, models);
  if (model === undefined) return undefined;
  if (view.machines.values().some(({ value }) => selects(model, value))) return undefined;
  // The scheduler appends ", which is down".
  return { machine, reason: `it waits for ${nameOfMachine(view, machine)}` };
}
