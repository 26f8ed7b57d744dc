// A unit does not start while one that it requires counts as stopped on purpose: see `stoppedDependency`.
// A deployment launches the services that a new file requires, but leaves a job to the start of that unit.
import { NEEDS, namedBy } from "@flotilla/units";
import { withContainers } from "../../../state/units/pods.js";
import type { ProgramBuilder } from "./program-builder.js";
import { hasStatus, type ProjectState } from "./project-state.js";
import { deploysNewVersion, type ServiceChange } from "./service-change.js";
import { desiredOf } from "./service-steps.js";
import type { Wanted } from "./wanted.js";

/**
 * Adds the task that withdraws the stop of each job on demand that a new file requires. Otherwise that unit
 * and its dependants could stay down. All services must wait for the task.
 */
export function addJobRelease(
  builder: ProgramBuilder,
  changes: readonly ServiceChange[],
  state: ProjectState,
): void {
  const onDemand = requiredByNewFiles(changes)
    .filter((wanted) => wanted.onDemand && wanted.desired === undefined)
    .map(({ unit }) => unit);
  const units = state.units
    .filter(({ name, desired }) => onDemand.includes(name) && desired === "loaded")
    .filter((unit) => hasStatus(unit, "stopped"))
    .map(({ name }) => name);
  if (units.length === 0) return;

  builder.add({
    service: "",
    action: "none",
    deadlineMs: builder.stopMs,
    after: builder.afterAll(),
    steps: [{ type: "put", units, desired: "loaded", forgetsRun: true }],
  });
}

/** Returns the launched services that get a new file, and all that they require, directly or not. */
function requiredByNewFiles(changes: readonly ServiceChange[]): Wanted[] {
  const byUnit = new Map(changes.map(({ wanted }) => [wanted.unit, wanted]));
  const rewritten = changes.filter(({ plan }) => deploysNewVersion(plan));
  const found = new Set(rewritten.map(({ wanted }) => wanted).filter(isLaunched));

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
