import {
  changedServices,
  deployedUnit,
  type ServiceSpec,
  type UnitGroup,
} from "../../projects/index.js";
import type { ProjectUnit } from "../plan/project-reader.js";
import { hasStatus, isLive } from "../plan/project-state.js";

/** The facts that decide which services of a revision a rollback deploys. */
export interface Selector {
  readonly units: readonly ProjectUnit[];
  /** The profiles that the command activates. `*` stands for all. */
  readonly profiles: readonly string[];
  /** The services of the `up` that has failed last, if the rollback follows one. */
  readonly attempted: readonly string[];
}

/**
 * Returns the services of inactive profiles. As in an `up`, those that others need are selected. So are
 * those that are in use, because the command that started them had their profile. A service whose profiles
 * are unknown counts as inactive if it is `unchanged`, and was stopped while others kept running.
 */
export function inactiveServices(
  services: readonly ServiceSpec[],
  { units, profiles: active, attempted }: Selector,
  unchanged: readonly ServiceSpec[],
): string[] {
  const isInUse = (service: string): boolean =>
    units.some(
      (one) =>
        one.service === service &&
        (one.role === "timer"
          ? one.desired === "launched"
          : one.role === "container" &&
            (isLive(one) || (attempted.includes(service) && !hasExited(one)))),
    );
  const containers = units.filter(({ role }) => role === "container");
  const isProjectUp = containers.some(isLive);
  const isActive = (spec: ServiceSpec): boolean => {
    const { service, profiles } = spec;
    if (active.includes("*")) return true;
    if (profiles) return profiles.length === 0 || profiles.some((one) => active.includes(one));
    const isStopped = containers.some((one) => one.service === service && one.desired === "loaded");
    return !(isStopped && isProjectUp && unchanged.includes(spec));
  };
  const selected = new Set(services.filter((one) => isActive(one) || isInUse(one.service)));
  // The loop also visits the services that it adds.
  for (const { dependsOn } of selected) {
    const needed = dependsOn.flatMap(({ service, optional }) => (optional ? [] : service));
    for (const other of services) if (needed.includes(other.service)) selected.add(other);
  }
  return services.flatMap((one) => (selected.has(one) ? [] : one.service));
}

/** Returns the services that are deployed in the version that `groups` have. */
export function unchangedServices(
  services: readonly ServiceSpec[],
  groups: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
): ServiceSpec[] {
  const changed = changedServices(deployed, groups);
  const same = groups.flatMap(({ name, service }) => (changed.includes(service) ? [] : name));
  return services.filter((one) => same.includes(deployedUnit(one)));
}

/** Returns the services whose command has finished in the version that `groups` have. It does not run again. */
export function finishedServices(
  services: readonly ServiceSpec[],
  groups: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
  units: readonly ProjectUnit[],
): string[] {
  return unchangedServices(services, groups, deployed)
    .filter(({ kind }) => kind === "service")
    .map(({ service }) => service)
    .filter((service) => {
      const own = units.filter((one) => one.service === service && one.role === "container");
      return own.length > 0 && own.every(hasExited);
    });
}

function hasExited(unit: ProjectUnit): boolean {
  return hasStatus(unit, "exited") && !isLive(unit);
}
