import type { UnitInfo } from "@flotilla/client";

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
    byService.getOrInsert(unit.compose.service, []).push(unit);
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

/** Tells whether a service exists only as containers in the pod of another service. */
export function isInOthersPod({ units }: DeployedService): boolean {
  return units.every(({ pod }) => pod !== undefined);
}

/** Tells whether a unit is the timer of a scheduled service. */
export function isTimer(unit: string): boolean {
  return unit.endsWith(".timer");
}

/** Returns the number of an instance. */
export function replicaOf(unit: string): number | undefined {
  const digits = /@(\d+)\.service$/.exec(unit)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
