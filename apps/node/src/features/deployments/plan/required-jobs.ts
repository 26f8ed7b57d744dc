// A unit does not start while one that it requires counts as stopped on purpose: see `stoppedDependency`.
// A deployment launches the required services, but leaves a job to the start of the unit that requires it.
import { NEEDS, namedBy } from "@flotilla/units";
import { withContainers } from "../../../state/units/pods.js";
import type { ProjectUnit } from "./project-reader.js";
import type { ProjectState } from "./project-state.js";
import { desiredOf } from "./service-steps.js";
import type { Wanted } from "./wanted.js";

/**
 * Returns the stopped jobs and pod containers that a launched service requires. Their stop must be withdrawn, or that
 * service would stay down after its update, or after the next reboot.
 */
export function findStoppedJobs(services: readonly Wanted[], { units }: ProjectState): string[] {
  const required = requiredUnits(services.filter(isLaunched), services);
  const jobs = services.flatMap(startedByDependants).filter((unit) => required.has(unit));
  return jobs.filter((job) => units.some((unit) => unit.name === job && hasBeenStopped(unit)));
}

/** Returns the units that these services require, directly or not. A container also stands for its pod. */
function requiredUnits(roots: readonly Wanted[], services: readonly Wanted[]): Set<string> {
  const byUnit = new Map<string, Wanted>();
  for (const wanted of services) {
    for (const { unit } of [wanted, ...wanted.members]) byUnit.set(unit, wanted);
  }

  const units = new Set<string>();
  const visited = new Set(roots);
  // The loop also visits the services that it adds.
  for (const { model } of visited) {
    for (const name of withContainers(model).flatMap((member) => namedBy(member, NEEDS))) {
      const required = byUnit.get(name);
      if (required === undefined) continue;
      units.add(name).add(required.unit);
      visited.add(required);
    }
  }
  return units;
}

/**
 * Returns the units that a dependant may have to start: a service that is only loaded, or the containers of a
 * folder's pod, because a stopped one is launched only once the pod's update has succeeded.
 */
function startedByDependants(wanted: Wanted): string[] {
  const { unit, folder, model, desired, onDemand, members, stopped } = wanted;
  if (desired !== undefined || folder === undefined) return [];
  if (onDemand) return desiredOf(wanted, unit) === "loaded" ? [unit] : [];
  if (model.pod === undefined) return [];
  return members.map((member) => member.unit).filter((name) => !stopped.includes(name));
}

function isLaunched(wanted: Wanted): boolean {
  return wanted.instances.some((instance) => desiredOf(wanted, instance) === "launched");
}

function hasBeenStopped({ desired, containers }: ProjectUnit): boolean {
  return desired !== "launched" && containers.some(({ run }) => run.type !== "created");
}
