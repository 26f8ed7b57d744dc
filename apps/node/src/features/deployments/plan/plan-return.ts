import { withDependants } from "./dependants.js";
import { isJob } from "./is-job.js";
import { namesOf } from "./names.js";
import { updateBack } from "./plan-revert.js";
import type { Revert, Step } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";
import { isLive, type ProjectState } from "./project-state.js";
import { deploysNewVersion, type ServiceChange } from "./service-change.js";
import type { Wanted } from "./wanted.js";

/**
 * Plans the return of a whole project to `state`, after some of its units have stopped for these changes. A
 * new unit may have the data of a stopped one, and an updated unit may require the new one, so no change
 * can stay. A unit that still runs its earlier file is not restarted.
 */
export function planReturn(changes: readonly ServiceChange[], state: ProjectState): Revert {
  const rewrites = changes.filter(({ plan }) => deploysNewVersion(plan) || plan.inPlace);
  const rewritten = rewrites.map(({ wanted }) => wanted);
  const files = new Map(state.units.map(({ name, definition }) => [name, definition]));
  const created = rewritten.filter(({ unit }) => !files.has(unit));
  const updated = rewritten.filter(({ unit }) => files.has(unit));

  // A job that was in progress is not repeated.
  const running = state.units.filter(isLive).filter(({ model }) => !(model && isJob({ model })));
  const halted = namesOf(unitsToHalt(changes, running, state));
  return {
    hasData: rewrites.some(({ hasData }) => hasData),
    isForced: rewritten.every(({ update }) => update.forceRevert),
    files: Object.fromEntries(
      [...files].filter(([name]) => updated.some(({ unit }) => unit === name)),
    ),
    steps: [...clearingSteps(created, halted), ...restoringSteps(updated, running, halted, state)],
  };
}

/** Returns the steps that destroy the new services and stop the `halted` units. */
function clearingSteps(created: readonly Wanted[], halted: readonly string[]): Step[] {
  const parts = created.flatMap((wanted) => [wanted, ...wanted.members]);
  const added = new Set(parts.flatMap(({ instances }) => instances));
  return [
    { type: "destroy", units: created.map(({ unit }) => unit) },
    { type: "put", units: halted, desired: "loaded" },
    { type: "await", until: "gone", units: [...added] },
    { type: "await", until: "stopped", units: halted },
  ];
}

/** Returns the steps that write the earlier files, and then start the units that were `running`. */
function restoringSteps(
  updated: readonly Wanted[],
  running: readonly ProjectUnit[],
  halted: readonly string[],
  state: ProjectState,
): Step[] {
  const keeps = namesOf(state.units.filter((unit) => unit.pod && !running.includes(unit)));
  const restore = (wanted: Wanted): Step[] => {
    const { unit } = wanted;
    if (halted.includes(unit) || !namesOf(running).includes(unit)) return restoreIdle(wanted);
    return [{ type: "put", units: [unit], desired: "launched", file: unit, keeps }];
  };

  const containers = running.filter(({ role }) => role === "container");
  return [
    // A unit that starts may pull in those on demand.
    ...updated.filter(({ onDemand }) => onDemand).flatMap(restore),
    ...updated.filter(({ onDemand }) => !onDemand).flatMap(restore),
    { type: "put", units: namesOf(running), desired: "launched", keeps },
    { type: "await", until: "started", units: namesOf(containers), mayVanish: true },
  ];
}

/** Returns the units that did not run and that the changes launch, with all that stop with them. */
function unitsToHalt(
  changes: readonly ServiceChange[],
  running: readonly ProjectUnit[],
  state: ProjectState,
): ProjectUnit[] {
  const launched = changes
    .filter(({ wanted, plan }) => !wanted.onDemand && plan.action !== "none")
    .flatMap(({ wanted }) => wanted.instances);
  const enabled = state.units.filter(
    (unit) => launched.includes(unit.name) && !running.includes(unit),
  );

  // Each unit may have either of its files by then.
  const nextModels = changes
    .flatMap(({ wanted }) => [wanted, ...wanted.members])
    .map(({ model }) => model);
  const reached = withDependants(enabled, state, nextModels);
  return reached.filter((unit) => enabled.includes(unit) || running.includes(unit));
}

/**
 * Returns the steps that give a unit its earlier file, and leave its desired state alone. A rollout of a
 * template would reach its instances.
 */
function restoreIdle(wanted: Wanted): Step[] {
  const { unit, model, instances } = wanted;
  const isBareTemplate = model.name.isTemplate && instances.length === 0;
  if (isBareTemplate) return [{ type: "put", units: [unit], desired: "inactive", file: unit }];
  return updateBack(wanted);
}
