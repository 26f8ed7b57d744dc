// The second phase of a replacement, after successors.ts.
// The one answer to "is this unit being replaced on purpose?". The unit's machine begins a replacement
// (agent/stops/replacements.ts), and the leader ends it (features/replacements).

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

/** Lists the replacements in progress. The old run may still serve, and the new one may serve already. */
export function replacementsOf(view: ClusterView): Replacement[] {
  return [...view.records.replacement].map(([name, { value, modRevision }]) => {
    const [unit = "", machine = ""] = name.split("/");
    return { name, unit, machine, record: value, revision: modRevision };
  });
}

/** Tells whether a unit's successor is expected, but not healthy yet. */
export function isBeingReplaced(view: ClusterView, unit: string): boolean {
  // A listing asks for every unit, and few of them have a record.
  const prefix = `${unit}/`;
  if (![...view.records.replacement.keys()].some((name) => name.startsWith(prefix))) return false;
  return replacementsOf(view)
    .filter((replacement) => replacement.unit === unit)
    .map((replacement) => successorOf(view, replacement))
    .some((successor) => successor === "absent" || successor === "starting");
}

/** Returns the ports of the run that a unit succeeds, or for which it is the extra instance. */
export function formerPortsOf(view: ClusterView, unit: string): readonly number[] {
  const names = withTemplate(unit);
  const replaced = replacementsOf(view).find(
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
