import type { Client, MachineInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { deploymentsOf } from "../project/pods.js";
import type { DataFacts } from "./groups.js";

/** Tells whether the placement of all these services allows a machine. */
export type IsEligible = (machine: MachineInfo, services: readonly ConvertedService[]) => boolean;

/** Asks the cluster where services may run. The answer is only for these, which must include whole pods. */
export async function fetchEligibility(
  api: Client,
  asked: readonly ConvertedService[],
  { project }: Pick<DataFacts, "project">,
): Promise<IsEligible> {
  const services = deploymentsOf(asked).map(({ unit, content }) => ({ unit, content }));
  const allowed =
    services.length === 0 ? {} : await api.deployments.allowedMachines(project, { services });
  return ({ id }, some) => some.every(({ unit, pod }) => allowed[pod?.unit ?? unit]?.includes(id));
}
