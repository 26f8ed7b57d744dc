import { namedBy, STOPS_WITH } from "@flotilla/units";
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
  /** The services of the failed `up`s that the rollback follows. */
  readonly attempted: readonly string[];
}

/**
 * Returns the services that a rollback leaves alone: their profile is not active, they are not in
 * use, and no selected service needs them.
 */
export function inactiveServices(
  services: readonly ServiceSpec[],
  { units, profiles: active, attempted }: Selector,
  unchanged: readonly ServiceSpec[],
): string[] {
  const containers = units.filter(({ role }) => role === "container");
  const isProjectUp = containers.some(isLive);
  const isActive = (spec: ServiceSpec): boolean => {
    const { service, profiles } = spec;
    if (active.includes("*") || profiles?.length === 0) return true;
    if (profiles) return profiles.some((profile) => active.includes(profile));

    // Its profiles are unknown. It probably has one if it was stopped while others kept running.
    const isStopped = containers.some(
      (unit) => unit.service === service && unit.desired === "loaded",
    );
    return !(isStopped && isProjectUp && unchanged.includes(spec));
  };

  const inUse = units.filter((unit) => isInUse(unit, attempted)).map(({ service }) => service);
  const selected = new Set(
    services.filter((spec) => isActive(spec) || inUse.includes(spec.service)),
  );

  // Add the required dependencies. The loop also visits the services that it adds.
  for (const { dependsOn } of selected) {
    const needed = dependsOn.flatMap(({ service, optional }) => (optional ? [] : service));
    for (const other of services) if (needed.includes(other.service)) selected.add(other);
  }
  return services.filter((spec) => !selected.has(spec)).map(({ service }) => service);
}

/** Tells whether a unit runs or is scheduled, or a failed `up` has tried to run it. */
function isInUse(unit: ProjectUnit, attempted: readonly string[]): boolean {
  if (unit.role === "timer") return unit.desired === "launched";
  if (unit.role !== "container") return false;
  return isLive(unit) || (attempted.includes(unit.service) && !hasExited(unit));
}

/** Returns the services that are deployed in the version that `groups` have. */
export function unchangedServices(
  services: readonly ServiceSpec[],
  groups: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
): ServiceSpec[] {
  const changed = changedServices(deployed, groups);
  const same = groups.flatMap(({ name, service }) => (changed.includes(service) ? [] : name));
  return services.filter((spec) => same.includes(deployedUnit(spec)));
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
      const own = units.filter((unit) => unit.service === service && unit.role === "container");
      return own.length > 0 && own.every(hasExited) && !own.some(mayHaveFollowedStop);
    });
}

function hasExited(unit: ProjectUnit): boolean {
  return hasStatus(unit, "exited") && !isLive(unit);
}

/** Tells whether a folder's unit may be down only because its machine has stopped it with a dependency. */
function mayHaveFollowedStop({ folder, model, containers }: ProjectUnit): boolean {
  if (!folder || model === undefined || namedBy(model, STOPS_WITH).length === 0) return false;
  return containers.some(({ run }) => run.type === "stopped" && run.by === "machine");
}
