// A unit does not start while one that it requires counts as stopped on purpose: see `stoppedDependency`.
// A deployment launches the required services, but leaves a job to the start of the unit that requires it.
import { NEEDS, namedBy } from "@flotilla/units";
import { withContainers } from "../../../state/units/pods.js";
import type { ProjectUnit } from "./project-reader.js";
import type { ProjectState } from "./project-state.js";
import { desiredOf } from "./service-steps.js";
import type { Wanted } from "./wanted.js";

/**
 * Returns the stopped jobs on demand that a launched service requires. Their stop must be withdrawn, or that
 * service would stay down after its update, or after the next reboot.
 */
export function findStoppedJobs(services: readonly Wanted[], { units }: ProjectState): string[] {
  const jobs = withRequirements(services.filter(isLaunched), services)
    .filter((wanted) => wanted.onDemand && wanted.desired === undefined)
    .filter((wanted) => desiredOf(wanted, wanted.unit) === "loaded")
    .map(({ unit }) => unit);
  return jobs.filter((job) => units.some((unit) => unit.name === job && hasBeenStopped(unit)));
}

/** Adds the services that these require, directly or not. A container stands for its pod. */
function withRequirements(roots: readonly Wanted[], services: readonly Wanted[]): Wanted[] {
  const byUnit = new Map<string, Wanted>();
  for (const wanted of services) {
    for (const { unit } of [wanted, ...wanted.members]) byUnit.set(unit, wanted);
  }

  const found = new Set(roots);
  // The loop also visits the services that it adds.
  for (const { model } of found) {
    for (const name of withContainers(model).flatMap((member) => namedBy(member, NEEDS))) {
      const required = byUnit.get(name);
      if (required !== undefined) found.add(required);
    }
  }
  return [...found];
}

function isLaunched(wanted: Wanted): boolean {
  return wanted.instances.some((instance) => desiredOf(wanted, instance) === "launched");
}

function hasBeenStopped({ desired, containers }: ProjectUnit): boolean {
  return desired !== "launched" && containers.some(({ run }) => run.type !== "created");
}
