// What a drain still has to do. `flotilla machine drain` and the dashboard ask here.

import type { Explanation, UnitInfo, UnitStateInfo } from "../api/units.js";
import type { VolumeInfo } from "../api/volumes.js";

/** The units that concern the drain of a machine. */
export interface DrainUnits {
  /** Those that must leave it: all except global and finished ones. */
  readonly present: string[];
  /** Those that it has moved, and that are not healthy yet. */
  readonly arriving: UnitInfo[];
  /** The running jobs that it lets finish. */
  readonly jobs: string[];
}

/** Selects the units that concern the drain of the machine with this ID. */
export function drainUnits(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
  machine: string,
): DrainUnits {
  // A unit that was rescheduled may still be stopping here.
  const here = new Set(states.filter((state) => state.machine === machine).map(({ name }) => name));
  const present = units
    .filter((unit) => !unit.global && !staysFinished(unit))
    // A timer is shown on the leader, but belongs to no machine.
    .filter(({ name }) => !name.endsWith(".timer"))
    .filter(({ name, target }) => target === machine || here.has(name))
    .map(({ name }) => name);
  const arriving = units.filter(({ arrival }) => arrival?.from === machine);
  const jobs = units.filter(({ delaysDrain }) => delaysDrain).map(({ name }) => name);
  return { present, arriving, jobs };
}

/** Tells whether a unit has ended, and would not run on another machine. */
export function staysFinished({ run }: UnitInfo): boolean {
  if (run?.type === "succeeded") return run.as !== "local";
  return run?.type === "failed" && run.repeats === "never";
}

/**
 * Lists the units whose volumes are leaving a machine. A unit stops before the last transfer of its
 * volume. Until that ends, only this machine has all writes.
 */
export function unitsWithMovingData(volumes: readonly VolumeInfo[], machine: string): string[] {
  return volumes
    .filter((volume) => volume.machine === machine && volume.state === "moving")
    .flatMap(({ units }) => units);
}

/** Says why a unit fits no machine but this one, in words that follow its name. Undefined if it fits another. */
export function whyNoOtherFits({ machines }: Explanation, machine: string): string | undefined {
  const others = machines.filter((each) => each.machine !== machine);
  if (others.some(({ fits }) => fits)) return undefined;
  const reasons = [...new Set(others.flatMap((each) => each.reasons))];
  return `fits no other machine: ${reasons.join("; ") || "there is no other machine"}`;
}
