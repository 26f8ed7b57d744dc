// The first phase of a replacement. An operation asks for a successor (engine/successors), and the
// next machine prepares its start (agent/stops/successor-preparer.ts). The old run serves meanwhile.
// The second phase, in which it stops, is in replacements.ts.

import { hasCapability, isOneOf } from "@flotilla/internal";
import { isUpWith } from "../capabilities/queries.js";
import { nameOfMachine } from "../membership/roster.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/** A shutdown cannot be refused, so its units stop after this time, prepared or not. */
export const SHUTDOWN_PREPARATION_MS = 20_000;

/** A stored request for a unit's next run, with the answer of its machine. */
export interface Successor {
  /** The name of its record. */
  readonly name: string;
  readonly unit: string;
  /** The machine on which it is to run. */
  readonly machine: string;
  readonly record: Records["successor"];
  /** The revision at which the record last changed. */
  readonly revision: number;
}

interface Index {
  readonly version: number;
  readonly all: readonly Successor[];
  readonly byUnit: ReadonlyMap<string, readonly Successor[]>;
}

/** The planner asks for every unit, so the records are grouped once after each change. */
const indexes = new WeakMap<ClusterView, Index>();

/** Lists all successors that the view follows. */
export function allSuccessors(view: ClusterView): readonly Successor[] {
  return indexOf(view)?.all ?? [];
}

/** Lists the successors of a unit. It has several if it is global, or if a machine has refused it. */
export function successorsOf(view: ClusterView, unit: string): readonly Successor[] {
  return indexOf(view)?.byUnit.get(unit) ?? [];
}

/** Lists the successors that are to run on a machine. */
export function successorsOn(view: ClusterView, machine: string): Successor[] {
  return allSuccessors(view).filter((successor) => successor.machine === machine);
}

/** Tells whether the scheduler has chosen a successor's machine, and can choose another. */
export function mayGoElsewhere({ cause }: Records["successor"]): boolean {
  return isOneOf(cause, ["move", "rebalance", "shutdown"]);
}

/** Returns why each machine that has refused a unit's move cannot start it. The scheduler avoids them. */
export function refusalsOfMove(view: ClusterView, unit: string): Map<string, string> {
  const refusals = new Map<string, string>();
  for (const { machine, record } of currentSuccessors(view, unit)) {
    if (record.phase !== "refused" || !mayGoElsewhere(record)) continue;
    // A failover takes any machine, and a unit that has arrived stays.
    const hasArrived = view.schedule.get(unit)?.value.machine === machine;
    if (hasArrived || !view.machines.has(record.from)) continue;
    refusals.set(machine, record.problem?.message ?? "");
  }
  return refusals;
}

/** Returns the machine that has prepared for a unit which is between two machines. */
export function preparedMachineOf(view: ClusterView, unit: string): string | undefined {
  if (view.schedule.has(unit)) return undefined;
  const prepared = currentSuccessors(view, unit).filter(
    ({ machine, record }) => record.phase === "ready" && record.from !== machine,
  );
  // The target of an abandoned plan may be ready too.
  const newest = prepared.toSorted((a, b) => a.revision - b.revision).at(-1);
  const target = view.machines.get(newest?.machine ?? "")?.value;
  const takesUnits = target?.schedulable && (target.availability ?? "active") === "active";
  return takesUnits ? newest?.machine : undefined;
}

/** Tells whether other machines were asked to prepare for the shutdown of this one. */
export function isPreparingShutdown(view: ClusterView, machine: string): boolean {
  return allSuccessors(view).some(
    ({ record }) => record.cause === "shutdown" && record.from === machine,
  );
}

/** Tells whether a machine answers for its successors. A worker may read and write through any manager. */
export function preparesItself(view: ClusterView, machine: string): boolean {
  if (!isUpWith(view, machine, "successors")) return false;
  return !view.machines.get(machine)?.value.worker || managersKnowSuccessors(view);
}

/** Tells whether every manager that is up knows the records of successors. */
export function managersKnowSuccessors(view: ClusterView): boolean {
  return [...view.machines.values()].every(
    ({ value }) => value.worker || hasCapability(value, "successors"),
  );
}

/** Describes a refusal, with the name of its machine. */
export function describeRefusal(view: ClusterView, machine: string, message: string): string {
  return `cannot start on ${nameOfMachine(view, machine)}: ${message}`;
}

/** Lists the successors that have the file which the unit has now. */
function currentSuccessors(view: ClusterView, unit: string): Successor[] {
  const hash = view.units.get(unit)?.value.hash;
  return successorsOf(view, unit).filter(({ record }) => record.file.hash === hash);
}

function indexOf(view: ClusterView): Index | undefined {
  if (view.records.successor.size === 0) return undefined;
  const version = view.versionOf("successor");
  const known = indexes.get(view);
  if (known?.version === version) return known;

  const all = [...view.records.successor].map(([name, { value, modRevision }]): Successor => {
    const [unit = "", machine = ""] = name.split("/");
    return { name, unit, machine, record: value, revision: modRevision };
  });
  const index = { version, all, byUnit: Map.groupBy(all, ({ unit }) => unit) };
  indexes.set(view, index);
  return index;
}
