import { MACHINE_FACT_PREFIX } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";

/**
 * Marks a machine that has no init for containers. The lack is advertised, and not the ability, so
 * that machines of earlier releases keep their units.
 */
export const NO_CONTAINER_INIT = "no-container-init";

const INIT_FACT = `${MACHINE_FACT_PREFIX}container-init`;

/** Returns the metadata that tells the scheduler whether a machine has an init for containers. */
export function initFacts(capabilities: readonly string[] = []): Record<string, string> {
  return capabilities.includes(NO_CONTAINER_INIT) ? {} : { [INIT_FACT]: "yes" };
}

/** Keeps a container or pod that needs an init off the machines without one. */
export function withInitNeed(fleet: UnitModel["fleet"], model: UnitModel): UnitModel["fleet"] {
  const models = model.pod?.containers.map((each) => each.model) ?? [model];
  if (!models.some(({ container }) => container?.init)) return fleet;
  return { ...fleet, machineMetadata: new Map([...fleet.machineMetadata, [INIT_FACT, ["yes"]]]) };
}
