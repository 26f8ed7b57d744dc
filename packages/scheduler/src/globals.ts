import { Scheduler } from "./scheduler.js";
import type { Job, MachineInput, StateInput } from "./types.js";

/**
 * Returns the sorted names of the global units that must run on the machine. Such a unit is not
 * inactive, matches the machine's metadata, fits, and conflicts with no placed unit or global unit
 * that sorts before it. A `leaving` machine has none.
 *
 * @example
 * ```ts
 * const here = [...globalUnitsFor(machine, state)]; // ["node-exporter.service"]
 * ```
 */
export function globalUnitsFor(machine: MachineInput, state: StateInput): readonly string[] {
  const { placements: all = new Map<string, string>() } = state;
  const units = state.units.filter(
    ({ name, desired, fleet }) =>
      desired !== "inactive" && (fleet?.global || all.get(name) === machine.id),
  );
  const present = new Set(units.map(({ name }) => name));
  const placements = new Map([...all].filter(([name]) => present.has(name)));
  return Scheduler.of({ ...state, machines: [machine], units, placements }).globalUnits(machine.id);
}

/**
 * Returns true if `globalUnitsFor(machine, state)` includes this unit.
 *
 * @example
 * ```ts
 * const machines = state.machines.filter((machine) => canRunGlobal(unit, machine, state));
 * ```
 */
export function canRunGlobal(unit: Job, machine: MachineInput, state: StateInput): boolean {
  return globalUnitsFor(machine, state).includes(unit.name);
}
