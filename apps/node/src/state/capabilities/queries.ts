// A machine's record ends with its lease, so each query says whether machines that are down count.

import { type Capability, hasCapability } from "@flotilla/internal";
import { downMachines } from "../membership/roster.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

type Machines = Pick<ClusterView, "machines">;

/** The capabilities that a machine had if the roster says `inPlace`, which is all that it remembers. */
type Remembered = Extract<Capability, "in-place-changes" | "move-precopy">;

/** Tells whether a machine is up and has a capability. */
export function isUpWith(view: Machines, id: string, capability: Capability): boolean {
  return hasCapability(view.machines.get(id)?.value, capability);
}

/** Lists the machines that are up and have a capability. */
export function upMachinesWith(view: Machines, capability: Capability): Records["machine"][] {
  return upMachines(view).filter((machine) => hasCapability(machine, capability));
}

/** Lists the machines that are up and lack a capability. Those that are down do not count. */
export function upMachinesWithout(view: Machines, capability: Capability): Records["machine"][] {
  return upMachines(view).filter((machine) => !hasCapability(machine, capability));
}

/**
 * Names the machines that lack a capability, first those that are up. One that is down counts too,
 * unless it is known to have had the capability: it may only be partitioned, or return and lead.
 */
export function upOrDownNamesWithout(view: ClusterView, capability: Remembered): string[] {
  const down = downMachines(view).filter(({ id }) => !view.records.roster.get(id)?.value.inPlace);
  return [...upMachinesWithout(view, capability), ...down].map(({ name }) => name);
}

function upMachines(view: Machines): Records["machine"][] {
  return [...view.machines.values()].map(({ value }) => value);
}
