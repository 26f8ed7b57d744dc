import type { Client, MachineInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { deploymentsOf } from "../project/pods.js";
import type { DataFacts, DataUser } from "./groups.js";

/** Tells whether the placement of all these services allows a machine. */
export type IsEligible = (machine: MachineInfo, services: readonly DataUser[]) => boolean;

/** A unit whose placement the cluster is asked about. */
export interface PlacementUnit extends Pick<ConvertedService, "unit" | "content" | "instances"> {
  /** The services that it places. */
  readonly services: readonly string[];
}

/** Returns the units that place a project's services, which must include whole pods. */
export function placementUnitsOf(converted: readonly ConvertedService[]): PlacementUnit[] {
  return deploymentsOf(converted).map(({ service, unit, content, instances, members }) => {
    const services = members?.map((member) => member.service) ?? [service];
    return { unit, content, instances, services };
  });
}

/** Asks the cluster where services may run. The answer is only for those of these units. */
export async function fetchEligibility(
  api: Client,
  units: readonly PlacementUnit[],
  { project }: Pick<DataFacts, "project">,
): Promise<IsEligible> {
  const services = units.map(({ unit, content }) => ({ unit, content }));
  const byUnit =
    services.length === 0 ? {} : await api.deployments.allowedMachines(project, { services });

  const allowed = new Map<string, readonly string[] | undefined>();
  for (const { unit, services: names } of units) {
    for (const name of names) allowed.set(name, byUnit[unit]);
  }
  return ({ id }, some) => some.every(({ service }) => allowed.get(service)?.includes(id));
}
