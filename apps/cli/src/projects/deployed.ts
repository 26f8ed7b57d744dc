import type { UnitInfo } from "@flotilla/client";
import { CliError } from "../errors.js";

/** The units of one service in the cluster. */
export interface DeployedService {
  readonly service: string;
  /** Templates and instances, and those of the pod that the service owns. */
  readonly units: readonly UnitInfo[];
  /** The containers that can run, by replica number. */
  readonly instances: readonly UnitInfo[];
}

/** Groups a project's units by service. */
export function deployedServices(
  units: readonly UnitInfo[],
  project: string,
): ReadonlyMap<string, DeployedService> {
  const byService = new Map<string, UnitInfo[]>();
  for (const unit of units) {
    if (unit.compose?.project !== project) continue;
    byService.set(unit.compose.service, [...(byService.get(unit.compose.service) ?? []), unit]);
  }
  return new Map(
    [...byService].map(([service, own]) => {
      const instances = own
        .filter(
          ({ name }) => !name.includes("@.") && !name.startsWith(`${project}-${service}-pod@`),
        )
        .filter(({ name }) => !isTimer(name))
        .sort((a, b) => (replicaOf(a.name) ?? 0) - (replicaOf(b.name) ?? 0));
      return [service, { service, units: own, instances }];
    }),
  );
}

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

/** Tells whether a service exists only as containers in the pod of another service. */
export function isInOthersPod({ units }: DeployedService): boolean {
  return units.every(({ pod }) => pod !== undefined);
}

/** Tells whether a unit is the timer of a scheduled service. */
export function isTimer(unit: string): boolean {
  return unit.endsWith(".timer");
}

/** Returns the timer of a scheduled service. */
export function timerOf({ units }: DeployedService): UnitInfo | undefined {
  return units.find(({ name }) => isTimer(name));
}

/** Returns the number of an instance. */
export function replicaOf(unit: string): number | undefined {
  const digits = /@(\d+)\.service$/.exec(unit)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns the name of a service's unit within its project, such as `web-2`. */
export function shortNameOf(service: string, unit: string): string {
  const replica = replicaOf(unit);
  return replica === undefined ? service : `${service}-${replica}`;
}

/** Returns the name to print for a container of a plan or a deployment. Older nodes send only the short one. */
export function shownName(container: {
  readonly name: string;
  readonly containerName?: string;
}): string {
  return container.containerName ?? container.name;
}
