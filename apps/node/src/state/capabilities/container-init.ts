import { MACHINE_FACT_PREFIX } from "@flotilla/client/internal";
import { type Advertiser, hasCapability } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";

const INIT_FACT = `${MACHINE_FACT_PREFIX}container-init`;

/** Returns the metadata that tells the scheduler whether a machine has an init for containers. */
export function initFacts(machine: Advertiser): Record<string, string> {
  return hasCapability(machine, "no-container-init") ? {} : { [INIT_FACT]: "yes" };
}

/** Keeps a container or pod that needs an init off the machines without one. */
export function withInitNeed(fleet: UnitModel["fleet"], model: UnitModel): UnitModel["fleet"] {
  const models = model.pod?.containers.map((each) => each.model) ?? [model];
  if (!models.some(({ container }) => container?.init)) return fleet;
  return { ...fleet, machineMetadata: new Map([...fleet.machineMetadata, [INIT_FACT, ["yes"]]]) };
}
