import { parseUnitName } from "@flotilla/units";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { inNamespace } from "../resources.js";
import { deployedUnit, type ServiceSpec } from "./records.js";

type Machines = ReadonlyMap<string, readonly string[]>;

/** Returns a function that lists the machines of a service. A unit's tie to its data outlasts `down`. */
export function machinesOf(
  project: string,
  view: ClusterView,
): (service: ServiceSpec) => readonly string[] {
  // Most projects mount no path, and never ask.
  let machines: Machines | undefined;
  return (service) => {
    machines ??= machinesByUnit(project, view);
    return machines.get(deployedUnit(service)) ?? [];
  };
}

/** The instances of a Compose service count for its template. Those in a folder are services themselves. */
function machinesByUnit(project: string, view: ClusterView): Machines {
  const { sticky } = view.records;
  const [tied, placed] = [new Map<string, string[]>(), new Map<string, string[]>()];
  const add = (machines: Map<string, string[]>, unit: string, machine: string): void => {
    const template = inNamespace(project, "unit", unit) && parseUnitName(unit).template;
    for (const name of template ? [unit, template] : [unit])
      machines.getOrInsert(name, []).push(machine);
  };
  for (const [unit, { value }] of sticky) add(tied, unit, value.machine);
  for (const unit of view.units.keys()) {
    const machine = (sticky.get(unit) ?? view.schedule.get(unit))?.value.machine;
    if (machine !== undefined) add(placed, unit, machine);
  }
  return new Map([...tied, ...placed]);
}
