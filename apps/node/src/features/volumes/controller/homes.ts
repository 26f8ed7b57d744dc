import type { Scheduler } from "@flotilla/scheduler";
import type { ClusterView } from "../../../state/cluster-view.js";
import type { DataGroup } from "../placement.js";

/** Refusals that no change of other units can lift. */
const LASTING: readonly string[] = ["MachineID", "MachineMetadata"];

/** Returns the machine that already has some of a group's data. */
export function homeOfGroup(view: ClusterView, { volumes, units }: DataGroup): string | undefined {
  const { volume, sticky } = view.records;
  const homes = [
    ...volumes.map((name) => volume.get(name)),
    ...units.map((one) => sticky.get(one)),
  ];
  return homes.find((home) => home !== undefined)?.value.machine;
}

/** Returns the first of the candidates that the files of all these units allow. */
export function machineForAll(
  scheduler: Scheduler,
  units: readonly string[],
  candidates: readonly string[],
): string | undefined {
  const refused = new Set(
    units.flatMap((unit) =>
      scheduler
        .explain(unit)
        .filter(({ refusals }) => refusals.some(({ option }) => LASTING.includes(option)))
        .map(({ machine }) => machine),
    ),
  );
  return candidates.find((machine) => !refused.has(machine));
}

/** Returns the machines that accept new volumes, those with the fewest first. */
export function volumeMachines(view: ClusterView): string[] {
  const counts = new Map<string, number>();
  for (const { value } of view.records.volume.values()) {
    counts.set(value.machine, (counts.get(value.machine) ?? 0) + 1);
  }
  return [...view.machines.values()]
    .map(({ value }) => value)
    .filter(({ schedulable, availability = "active" }) => schedulable && availability === "active")
    .filter(({ capabilities }) => capabilities?.includes("volumes"))
    .map(({ id }) => id)
    .sort((a, b) => (counts.get(a) ?? 0) - (counts.get(b) ?? 0) || a.localeCompare(b));
}
