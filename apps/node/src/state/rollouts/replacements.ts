// The one answer to "is this unit being replaced on purpose?". A replacement has these phases:
//
// - `preparing`: an operation has asked for a successor (engine/replacements). The old run serves.
// - `ready` or `refused`: the next machine has answered (agent/stops/successor-preparer.ts).
// - `switching`: the old run's machine is stopping it (agent/stops/switches.ts), and clients wait.
//
// The leader then deletes the record (engine/replacements/replacement-controller.ts).

import { isRestarting, isServing, readinessOf } from "../readiness.js";
import type { Records, StateRecord } from "../records.js";
import { launchOf } from "../runs/launch.js";
import { runOf } from "../runs/run.js";
import { podOf } from "../units/pods.js";
import type { ClusterView } from "../view/cluster-view.js";
import { withTemplate } from "../view/topics.js";

/** A planned stop of a healthy unit, after which the unit runs again, here or on another machine. */
export interface Replacement {
  /** The name of its record. */
  readonly name: string;
  readonly unit: string;
  /** The machine of the run that is replaced. */
  readonly machine: string;
  readonly record: Records["replacement"];
  /** The revision at which the record last changed. */
  readonly revision: number;
}

/** The condition of a run that is to take over. It is `absent` while no machine has the unit. */
export type Condition = "absent" | "starting" | "healthy" | "failed" | "stopped";

interface Index {
  readonly version: number;
  readonly all: readonly Replacement[];
  readonly switching: readonly Replacement[];
  readonly byUnit: ReadonlyMap<string, readonly Replacement[]>;
}

/** The planner and listings ask for every unit, so the records are grouped once after each change. */
const indexes = new WeakMap<Source, Index>();

type Source = Pick<ClusterView, "records" | "versionOf">;

/** Lists the replacements in all phases. */
export function allReplacements(view: Source): readonly Replacement[] {
  return indexOf(view)?.all ?? [];
}

/** Lists a unit's replacements. A global unit has one for each machine. */
export function replacementsOf(view: Source, unit: string): readonly Replacement[] {
  return indexOf(view)?.byUnit.get(unit) ?? [];
}

/** Lists the replacements that are switching. The old run may still serve, and the new one may serve already. */
export function switchesOf(view: Source): readonly Replacement[] {
  return indexOf(view)?.switching ?? [];
}

/** Returns the replacement of a unit's run on a machine, if it is switching. */
export function switchOn(
  view: Pick<ClusterView, "records">,
  unit: string,
  machine: string,
): Records["replacement"] | undefined {
  const record = view.records.replacement.get(`${unit}/${machine}`)?.value;
  return record?.phase === "switching" ? record : undefined;
}

/** Returns a value that changes whenever a switch does. Preparations concern no client. */
export function versionOfSwitches(view: Source): string {
  return switchesOf(view)
    .map(({ name, revision }) => `${name} ${revision}`)
    .join();
}

/** Tells whether a unit's successor is expected, but not healthy yet. */
export function isBeingReplaced(view: ClusterView, unit: string): boolean {
  return replacementsOf(view, unit)
    .filter(({ record }) => record.phase === "switching")
    .map((replacement) => successorOf(view, replacement))
    .some((successor) => successor === "absent" || successor === "starting");
}

/** Returns the ports of the run that a unit succeeds, or for which it is the extra instance. */
export function formerPortsOf(view: ClusterView, unit: string): readonly number[] {
  const names = withTemplate(unit);
  const replaced = switchesOf(view).find(
    (each) => each.unit === unit || names.includes(each.record.extraOf ?? ""),
  );
  return replaced?.record.ports ?? [];
}

/** Tells whether an automatic update has stopped a unit for its checkpoint, and is going to launch it again. */
export function isStoppedForUpdate(view: ClusterView, unit: string): boolean {
  const pod = podOf(view.units.get(unit)?.value.content)?.unit;
  const run = runOf(view, pod ?? unit);
  return run.type === "stopped" && run.by === "update";
}

/** Returns the condition of the run that replaces the old one. The view must follow the unit. */
export function successorOf(view: ClusterView, { unit, machine, record }: Replacement): Condition {
  if (launchOf(view, unit) === undefined)
    return isStoppedForUpdate(view, unit) ? "absent" : "stopped";

  // The old run may fail as it stops, which says nothing about the next.
  const states = view.states.get(unit);
  if (states?.get(machine)?.value.startedAt === record.startedAt) return "starting";

  const target = record.global ? machine : view.schedule.get(unit)?.value.machine;
  return conditionOf(states?.get(target ?? "")?.value);
}

/** Judges a successor or an extra instance by its state. */
export function conditionOf(state: StateRecord | undefined): Condition {
  if (state === undefined) return "absent";
  if (isServing(state)) return "healthy";

  const hasEnded = state.active === "inactive" && state.ended !== undefined;
  const hasFailed = readinessOf(state) === "failed" || isRestarting(state);
  return hasFailed || hasEnded ? "failed" : "starting";
}

function indexOf(view: Source): Index | undefined {
  if (view.records.replacement.size === 0) return undefined;
  const version = view.versionOf("replacement");
  const known = indexes.get(view);
  if (known?.version === version) return known;

  const all = [...view.records.replacement].map(([name, { value, modRevision }]): Replacement => {
    const [unit = "", machine = ""] = name.split("/");
    return { name, unit, machine, record: value, revision: modRevision };
  });
  const switching = all.filter(({ record }) => record.phase === "switching");
  const index = { version, all, switching, byUnit: Map.groupBy(all, ({ unit }) => unit) };
  indexes.set(view, index);
  return index;
}
