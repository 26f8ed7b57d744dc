import { modelOf, needsQuorum } from "../../state/placement/ties.js";
import { isJob, timedRunOf } from "../../state/runs/launch.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** Returns whether a unit or its pod stops without the store, or undefined if a file cannot be read. */
export function stopsWhenCutOff(
  unit: string,
  view: ClusterView,
  models: UnitModels,
): boolean | undefined {
  const own = modelOf(unit, view, models);
  const pod = own?.container?.pod?.unit;
  const model = pod === undefined ? own : modelOf(pod, view, models);
  return model && needsQuorum(model) !== undefined;
}

/**
 * Tells whether a unit has a state on a machine that only the end of its lease may remove. No probe can
 * rule out a partition, so that applies to every unit that must not run twice, and to every run that a
 * failover would end or repeat.
 */
export function awaitsLease(
  unit: string,
  machine: string,
  view: ClusterView,
  models: UnitModels,
): boolean {
  const state = view.states.get(unit)?.get(machine)?.value;
  if (state === undefined) return false;

  const model = modelOf(unit, view, models);
  // During a rollout, the machine may run a file with other rules.
  const isKnown = model !== undefined && state.hash === view.units.get(unit)?.value.hash;
  if (!isKnown || stopsWhenCutOff(unit, view, models) !== false) return true;

  const { endsWithMachine = false, jobs = {} } = state.run ?? {};
  const isSingleRun = isJob(model) || timedRunOf(view, unit) !== undefined;
  const hasRunningJob = Object.values(jobs).some(({ isRunning }) => isRunning);
  return endsWithMachine || hasRunningJob || (isSingleRun && !state.done);
}
