// A machine's record ends with its lease, so these queries know only the machines that are up.

import { type Capability, hasCapability } from "@flotilla/internal";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

type Machines = Pick<ClusterView, "machines">;

/** Tells whether a machine is up and has a capability. */
export function isUpWith(view: Machines, id: string, capability: Capability): boolean {
  return hasCapability(view.machines.get(id)?.value, capability);
}

/** Lists the machines that are up and have a capability. */
export function upMachinesWith(view: Machines, capability: Capability): Records["machine"][] {
  const machines = [...view.machines.values()].map(({ value }) => value);
  return machines.filter((machine) => hasCapability(machine, capability));
}
