import type { UnitInfo } from "@flotilla/client";
import {
  type DeployedService,
  deployedServices,
  isTimer,
  replicaOf,
} from "@flotilla/deploy/internal";
import { CliError } from "../errors.js";

/** Returns the named services of a deployed project, or all of them. Throws for an unknown name. */
export function selectDeployed(
  units: readonly UnitInfo[],
  project: string,
  names: readonly string[],
): DeployedService[] {
  const services = deployedServices(units, project);
  if (names.length === 0) return [...services.values()];
  return names.map((name) => {
    const found = services.get(name);
    if (found !== undefined) return found;
    const known = [...services.keys()].join(", ");
    throw new CliError(`project ${project} has no deployed service ${name}`, {
      code: "not-found",
      hint: known === "" ? "flotilla compose up deploys it" : `its services are ${known}`,
    });
  });
}

/** Returns the timer of a scheduled service. */
export function timerOf({ units }: DeployedService): UnitInfo | undefined {
  return units.find(({ name }) => isTimer(name));
}

/** Returns the name of a service's unit within its project, such as `web-2`. */
export function shortNameOf(service: string, unit: string): string {
  const replica = replicaOf(unit);
  return replica === undefined ? service : `${service}-${replica}`;
}

/** Returns the name to print for a container of a plan or a deployment. */
export function shownName(container: {
  readonly name: string;
  readonly containerName?: string;
}): string {
  return container.containerName ?? container.name;
}
