import { NEEDS, namedBy, STOPS_WITH, type UnitModel } from "@flotilla/units";
import type { StateRecord } from "../records.js";
import { fileOn } from "../rollouts/file-on.js";
import { launchOf, triggeredBy } from "../runs/launch.js";
import { isCompletedJob, runOf } from "../runs/run.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";

/** The units on other machines that a unit waits for before it starts. */
export interface Awaited {
  /** Required units (Requires=, Requisite=, BindsTo=) that are not active on any other machine. */
  readonly needed: readonly string[];
  /** Units that it is ordered after (After=) and that are still starting. */
  readonly earlier: readonly string[];
}

/**
 * Whether the unit is in the cluster but not scheduled to this machine. Its dependents here wait
 * until it is active.
 */
export function isElsewhere(unit: string, machine: string, view: ClusterView): boolean {
  // A saved view lacks the files of other machines' units.
  const isKnown = view.units.has(unit) || (view.isSaved && view.desired.has(unit));
  return isKnown && view.schedule.get(unit)?.value.machine !== machine;
}

/**
 * Returns the remote units that a unit on `machine` waits for, going by their published states.
 * Local units (`isHere`) and units outside the cluster are left to the supervisor.
 */
export function awaitedElsewhere(
  { name, unit }: UnitModel,
  machine: string,
  view: ClusterView,
  isHere: (other: string) => boolean,
): Awaited {
  const elsewhere = (names: readonly string[]): string[] =>
    [...new Set(names)].filter(
      (other) =>
        other !== name.name &&
        view.units.has(other) &&
        !isHere(other) &&
        !isUp(other, machine, view),
    );
  const needed = elsewhere(namedBy({ unit }, NEEDS));
  const earlier = elsewhere(unit.after).filter((other) => isComing(other, machine, view));
  return { needed, earlier };
}

/**
 * Like {@link awaitedElsewhere}, for a loaded unit whose start is being held back. Undefined for
 * any other unit.
 */
export function awaitedDependencies(
  name: string,
  view: ClusterView,
  models: UnitModels,
): Awaited | undefined {
  if (launchOf(view, name) === undefined) return undefined;
  for (const [machine, { value: state }] of view.states.get(name) ?? []) {
    const file = fileOn(view, name, machine);
    const model = file && models.get(name, file).model;
    if (state.launched || state.hash !== file?.hash || model === undefined) continue;
    const awaited = awaitedElsewhere(model, machine, view, (other) => {
      const isThere = view.states.get(other)?.has(machine) ?? false;
      return isThere || view.schedule.get(other)?.value.machine === machine;
    });
    if (awaited.needed.length + awaited.earlier.length > 0) return awaited;
  }
  return undefined;
}

/** The options of {@link withDependents}. */
export interface DependentsOptions {
  /** The units of this machine. */
  readonly here: readonly UnitModel[];
  readonly isFirst: (model: UnitModel) => boolean;
  /** Returns the units that the supervisor stops together with a unit, for whatever reason. */
  readonly stopsWith: (name: string) => readonly string[];
  /** Returns further units whose stop also stops this one. */
  readonly alsoNeeds?: (model: UnitModel) => readonly string[];
  readonly staysHere?: (name: string) => boolean;
}

/**
 * Returns the units that match `isFirst`, plus all units that stop with them, including through
 * `alsoNeeds`. They must be started again together. `stopsWith` applies only to units with
 * `staysHere`, because a unit that merely needs a path or is in a slice can run without a mount or
 * slice unit that is gone.
 */
export function withDependents({
  here,
  isFirst,
  stopsWith,
  alsoNeeds = () => [],
  staysHere = () => true,
}: DependentsOptions): ReadonlySet<string> {
  const leaving = new Set<string>();
  for (let before = -1; before < leaving.size;) {
    before = leaving.size;
    // The iteration also visits the entries that it adds.
    for (const name of leaving) {
      if (staysHere(name)) for (const other of stopsWith(name)) leaving.add(other);
    }
    for (const model of here) {
      const needed = [...namedBy(model, STOPS_WITH), ...alsoNeeds(model)];
      const follows = needed.some((other) => leaving.has(other));
      if (follows || isFirst(model)) leaving.add(model.name.name);
    }
  }
  return leaving;
}

/**
 * Returns `names`, plus every unit in `here` that would start one of them, as a dependency or as a
 * trigger.
 */
export function withStarters(
  names: ReadonlySet<string>,
  here: readonly UnitModel[],
): ReadonlySet<string> {
  const starters = withDependents({
    here,
    isFirst: ({ name }) => names.has(name.name),
    stopsWith: () => [],
    alsoNeeds(model) {
      const { unit, timer } = model;
      const triggered = triggeredBy(model) ?? timer?.unit ?? [];
      return [unit.wants, unit.upholds, unit.onSuccess, unit.onFailure, triggered].flat();
    },
  });
  return new Set([...names, ...starters]);
}

/** Whether a unit is active on another machine, has completed, or is a waiting timer. */
function isUp(unit: string, machine: string, view: ClusterView): boolean {
  const launch = launchOf(view, unit);
  const isTimer = launch !== undefined && view.timers.get(unit)?.value.launch === launch;
  return (
    isTimer ||
    isCompletedJob(runOf(view, unit)) ||
    statesElsewhere(unit, machine, view).some(
      ({ active, done }) => active === "active" || active === "reloading" || done === true,
    )
  );
}

/** Whether a unit is launched, and has not failed or ended on another machine. */
function isComing(unit: string, machine: string, view: ClusterView): boolean {
  const isOver = statesElsewhere(unit, machine, view).some(
    ({ launched, active, sub }) =>
      launched && (active === "inactive" || active === "failed" || sub === "auto-restart"),
  );
  return launchOf(view, unit) !== undefined && !isOver;
}

function statesElsewhere(unit: string, machine: string, view: ClusterView): StateRecord[] {
  const states = [...(view.states.get(unit) ?? [])];
  return states.flatMap(([where, { value }]) => (where === machine ? [] : [value]));
}
