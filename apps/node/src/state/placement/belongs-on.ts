import { Scheduler } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import { isDistant } from "../membership/distant.js";
import type { MachineRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { machineOf, onNamedMachines } from "./cluster-state.js";

/**
 * Tells whether a machine may act for a unit: the unit is scheduled there, or is global. On a distant
 * machine, a global unit counts only if it selects that machine.
 */
export function belongsOn(model: UnitModel, machine: string, view: ClusterView): boolean {
  if (!model.fleet.global) return view.schedule.get(model.name.name)?.value.machine === machine;
  if (!isDistant(view, machine)) return true;
  const record = view.machines.get(machine)?.value;
  return record !== undefined && selects(model, record);
}

/** Tells whether a unit's own Machine=, MachineID= and MachineMetadata= admit it to a machine, even a distant one. */
export function selects(
  { name: { name }, fleet, flotilla }: UnitModel,
  record: MachineRecord,
): boolean {
  const rules = { ...onNamedMachines(fleet, flotilla.machines), machineOf: [] };
  // A machine that shuts down still has its units.
  const machine = { ...machineOf(record), availability: "active" as const };
  const scheduler = Scheduler.of({ machines: [machine], units: [{ name, fleet: rules }] });
  return scheduler.explain(name).some(({ refusals }) => refusals.length === 0);
}
