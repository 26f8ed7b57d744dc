import { projectOfBindVolume } from "@flotilla/internal/compose";
import type { Scheduler } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { connectedGroup, type DataGroup, usersByVolume } from "../placement.js";
import { withHostPathSharers } from "./host-path-sharers.js";

/** Tells whether a refusal for this option is one that no change of other units can lift. */
export function isPermanentRefusal(option: string): boolean {
  return option === "MachineID" || option === "MachineMetadata" || option === "Reserved";
}

/**
 * Returns the machine for new data: the one that has the data it must stay with, or else one that suits
 * all units concerned. `placed` is the scheduler's choice for the first of them, if it has made one.
 * `coming` has the files of those among `all` that are not submitted.
 */
export function chooseHome(
  view: ClusterView,
  scheduler: Scheduler,
  start: DataGroup,
  all: readonly UnitModel[],
  placed: string | undefined,
  coming: ReadonlyMap<string, string> = new Map(),
): string | undefined {
  const own = homeOfGroup(view, start);
  if (own !== undefined) return own;
  const users = usersByVolume(all);
  const tied = connectedGroup(start, users);
  const home = homeOfGroup(view, tied);
  if (home !== undefined) return home;
  const { group, preferred } = withHostPathSharers(view, tied, all, users, coming);
  const shared = homeOfGroup(view, group);
  if (placed !== undefined && group.units.length === 1 && preferred.length === 0) return placed;
  const open = volumeMachines(view, "near");
  const wanted = [shared, ...preferred.filter((one) => open.includes(one)), placed];
  if (group.units.length === 0) wanted.push(...homesOfSameName(view, start.volumes[0] ?? "", open));
  const refusals = (units: readonly string[], counts: (option: string) => boolean) =>
    new Set(
      units
        .flatMap((unit) => scheduler.explain(unit))
        .filter(({ refusals }) => refusals.some(({ option }) => counts(option)))
        .map(({ machine }) => machine),
    );
  // A machine that lacks a port or memory now is the last resort.
  const busy = refusals(tied.units, () => true);
  // The scheduler refuses a distant machine unless the units ask for it.
  const distant = group.units.length === 0 ? [] : volumeMachines(view, "distant");
  const candidates = [...wanted, ...open.filter((one) => !busy.has(one)), ...open, ...distant];
  const suiting = ({ units }: DataGroup): string | undefined => {
    const refused = refusals(units, isPermanentRefusal);
    return candidates.find((machine) => machine !== undefined && !refused.has(machine));
  };
  return suiting(group) ?? suiting(tied);
}

/** Returns the machine that already has some of a group's data. */
function homeOfGroup(view: ClusterView, { volumes, units }: DataGroup): string | undefined {
  const { volume, sticky } = view.records;
  const homes = [
    ...volumes.map((name) => volume.get(name)),
    ...units.map((one) => sticky.get(one)),
  ];
  return homes.find((home) => home !== undefined)?.value.machine;
}

/**
 * Returns the machines of the volumes whose names start alike, as those of one Compose project do.
 * They may be restored before any unit names them.
 */
function homesOfSameName(view: ClusterView, name: string, open: readonly string[]): string[] {
  const stemOf = (volume: string): string | undefined =>
    /^([^.]+?)_/.exec(volume)?.[1] ?? projectOfBindVolume(volume);
  return [...view.records.volume]
    .filter(([other]) => stemOf(name) !== undefined && stemOf(other) === stemOf(name))
    .map(([, { value }]) => value.machine)
    .filter((machine) => open.includes(machine));
}

/** Returns the machines that accept new volumes, those with the fewest first. */
function volumeMachines(view: ClusterView, place: "near" | "distant"): string[] {
  const counts = new Map<string, number>();
  for (const { value } of view.records.volume.values()) {
    counts.set(value.machine, (counts.get(value.machine) ?? 0) + 1);
  }
  return [...view.machines.values()]
    .map(({ value }) => value)
    .filter(({ distant }) => (distant ? "distant" : "near") === place)
    .filter(({ schedulable, availability = "active" }) => schedulable && availability === "active")
    .map(({ id }) => id)
    .sort((a, b) => (counts.get(a) ?? 0) - (counts.get(b) ?? 0) || a.localeCompare(b));
}
