import { isJob } from "./is-job.js";
import { namesOf } from "./names.js";
import { updateBack } from "./plan-revert.js";
import type { Revert, Step } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";
import { isLive, type ProjectState } from "./project-state.js";
import { deploysNewVersion, type ServiceChange } from "./service-change.js";
import type { Wanted } from "./wanted.js";

/**
 * Plans the return of a whole project to `state`, after its `stopped` units have made room for these changes.
 * A new unit may have the data of a stopped one, and an updated unit may require the new one, so no change
 * can stay.
 */
export function planReturn(
  changes: readonly ServiceChange[],
  stopped: readonly ProjectUnit[],
  { units }: ProjectState,
): Revert {
  const deployed = new Map(units.map((unit) => [unit.name, unit]));
  const rewrites = changes.filter(({ plan }) => deploysNewVersion(plan) || plan.inPlace);
  const rewritten = rewrites.map(({ wanted }) => wanted);
  const created = rewritten.filter(({ unit }) => !deployed.has(unit));
  const updated = rewritten.filter(({ unit }) => deployed.has(unit));

  // The units that did not exist go again, and those that did not run stop again.
  const added = created
    .flatMap((wanted) => [wanted, ...wanted.members])
    .flatMap(({ instances }) => instances)
    .filter((name) => !deployed.has(name));
  const enabled = changes
    .flatMap(({ wanted }) => (wanted.onDemand ? [] : wanted.instances))
    .filter((name) => deployed.has(name) && deployed.get(name)?.desired !== "launched");

  // A job that was in progress is not repeated.
  const running = units.filter(isLive).filter(({ model }) => !(model && isJob({ model })));
  const idleInPods = units.filter((unit) => unit.pod !== undefined && !isLive(unit));
  const returning = running.filter((unit) => unit.role === "container" && stopped.includes(unit));

  return {
    hasData: rewrites.some(({ hasData }) => hasData),
    files: Object.fromEntries(updated.map(({ unit }) => [unit, deployed.get(unit)?.content ?? ""])),
    steps: [
      { type: "destroy", units: created.map(({ unit }) => unit) },
      { type: "put", units: enabled, desired: "loaded" },
      { type: "await", until: "gone", units: [...new Set(added)] },
      { type: "await", until: "stopped", units: enabled },
      ...updated.flatMap(restoreSteps),
      { type: "put", units: namesOf(running), desired: "launched", keeps: namesOf(idleInPods) },
      { type: "await", until: "ready", units: namesOf(returning) },
    ],
  };
}

/** Returns the steps that give a unit its earlier file. A rollout of a template would reach its instances. */
function restoreSteps(wanted: Wanted): Step[] {
  const { unit, model, instances } = wanted;
  const isBareTemplate = model.name.isTemplate && instances.length === 0;
  if (isBareTemplate) return [{ type: "put", units: [unit], desired: "inactive", file: unit }];
  return updateBack(wanted);
}
