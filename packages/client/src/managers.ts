import { type Capability, hasCapability } from "@flotilla/internal";
import type { MachineInfo } from "./api/machines.js";

/** The list of machines shows no roles, but every machine except a worker advertises this. */
const OF_MANAGERS = "deployments";

/** Returns the first of the listed managers that lacks a capability. */
export function managerWithout<Machine extends Pick<MachineInfo, "capabilities">>(
  machines: readonly Machine[],
  capability: Capability,
): Machine | undefined {
  return machines.find(
    (machine) => machine.capabilities?.includes(OF_MANAGERS) && !hasCapability(machine, capability),
  );
}
