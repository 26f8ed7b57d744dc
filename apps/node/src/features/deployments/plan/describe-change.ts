/** Fills in the parts of an `up`'s program besides its tasks: the plan that is shown, and the files. */
import type { PlannedContainer } from "@flotilla/client";
import { isJob } from "./is-job.js";
import { displayNames, instanceLike, isTimer } from "./names.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { isCompleted, isDown, type ProjectState } from "./project-state.js";
import { deploysNewVersion, publicAction, type ServiceChange } from "./service-change.js";

/**
 * Adds a service's row, the effects on its containers, and its files. `destroyed` units go before it changes,
 * and it is stopped by then if it `isDisabled`.
 */
export function describeChange(
  builder: ProgramBuilder,
  change: ServiceChange,
  state: ProjectState,
  destroyed: readonly ProjectUnit[],
  isDisabled: boolean,
): void {
  const { wanted, plan } = change;
  const action = publicAction(plan);
  const timer = plan.action === "none" ? undefined : wanted.timer?.unit;
  builder.services.push({
    ...plan,
    action: isDisabled && action === "none" ? "stop" : action,
    ...(timer && { timer }),
    ...(isJob(wanted) && { isJob: true }),
    ...(wanted.folder && { unit: wanted.unit }),
    ...(wanted.onDemand && { onDemand: true }),
    ...(isDisabled && { stops: true }),
  });

  if (!isTimer(wanted.unit)) describeContainers(builder, change, state, destroyed);
  if (action !== "none") addFiles(builder, change, state);
}

/**
 * Lists the old containers of a change of pods as removed, and so their services unless these are wanted.
 * {@link describeChange} later overrides the entry of each container that has a successor.
 */
export function describeRegrouped(
  builder: ProgramBuilder,
  oldUnits: readonly ProjectUnit[],
  wantedNames: readonly string[],
): void {
  for (const unit of oldUnits) {
    if (unit.role === "container") builder.note(unit, "remove");
  }

  for (const service of new Set(oldUnits.map((unit) => unit.service))) {
    if (wantedNames.includes(service)) continue;
    const remove = oldUnits.filter((unit) => unit.service === service).map(({ name }) => name);
    builder.describe(service, "remove", { remove });
  }
}

function describeContainers(
  builder: ProgramBuilder,
  change: ServiceChange,
  state: ProjectState,
  destroyed: readonly ProjectUnit[],
): void {
  const { wanted, plan } = change;
  const { folder } = wanted;
  const containers = state.units.filter(({ role }) => role === "container");

  // These count as removed, unless the loop below finds a successor.
  const endingInstances = [...plan.remove, ...plan.replace];
  const ending = containers.filter(({ name, pod }) => endingInstances.includes(pod ?? name));
  for (const container of ending) builder.note(container, "remove");

  for (const { service, unit, containerName } of wanted.members) {
    for (const instance of wanted.instances) {
      const name = instanceLike(unit, instance);
      const existing = containers.find((container) => container.name === name);
      if (existing === undefined) {
        const names = displayNames(state.project, { name, service, folder, containerName });
        builder.note({ ...names, name, service, role: "container" }, "create");
      } else if (ending.includes(existing) || destroyed.includes(existing)) {
        builder.note(existing, "replace");
      } else {
        const effect = effectOnKept(existing, change, state);
        if (effect !== undefined) builder.note(existing, effect);
      }
    }
  }
}

/** Returns what happens to a container that is not recreated, if anything does. */
function effectOnKept(
  container: ProjectUnit,
  { plan, onlyCreates, inactive }: ServiceChange,
  { units }: ProjectState,
): PlannedContainer["action"] | undefined {
  if (plan.start.includes(container.pod ?? container.name)) {
    if (onlyCreates) return undefined;

    const startsWithPod = units.some((unit) => unit.name === container.pod && isDown(unit));
    const hasEnded = isDown(container) || isCompleted(container);
    const startsAlone = hasEnded && !inactive.includes(container.service);
    return startsWithPod || startsAlone ? "start" : undefined;
  }

  if (plan.action !== "restart") return undefined;
  return onlyCreates ? "stop" : "restart";
}

/** Adds the files that the service's steps write, and those that it runs, which confinement checks. */
function addFiles(builder: ProgramBuilder, change: ServiceChange, { units }: ProjectState): void {
  const { wanted, plan } = change;
  const { unit, instances, timer } = wanted;

  // New replicas of an unchanged service get the stored file, whose pins give them the same image.
  const hasNewFile = deploysNewVersion(plan) || plan.inPlace === true;
  const stored = hasNewFile ? undefined : units.find(({ name }) => name === unit);
  const { definition } = stored ?? wanted;
  if (hasNewFile || plan.add.length > 0) builder.files[unit] = definition;

  const { isTemplate } = wanted.model.name;
  builder.runs.push({ definition, ...(isTemplate && { instances: instances.length }) });

  if (timer !== undefined) {
    builder.files[timer.unit] = timer.definition;
    builder.runs.push({ definition: timer.definition });
  }
}
