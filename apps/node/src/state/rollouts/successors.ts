// The successors that replacements ask for. replacements.ts describes the phases.

import { hash as hashOf } from "node:crypto";
import { hasCapability, isOneOf } from "@flotilla/internal";
import { isUpWith } from "../capabilities/queries.js";
import { nameOfMachine } from "../membership/roster.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { allReplacements, type Replacement, replacementsOf } from "./replacements.js";

/** A shutdown cannot be refused, so its units stop after this time, prepared or not. */
export const SHUTDOWN_PREPARATION_MS = 20_000;

/** The machine and the file of a unit's next run. */
export type Successor = NonNullable<Records["replacement"]["next"]>;

/** Lists the replacements whose successors are to run on a machine, and that it has not refused. */
export function successorsOn(view: ClusterView, machine: string): Replacement[] {
  return allReplacements(view).filter(
    (replacement) =>
      replacement.record.next?.machine === machine &&
      replacement.record.phase !== "refused" &&
      isRequested(view, replacement),
  );
}

/** Returns the record with which a manager vouches for a successor. */
export function requestFor({ machine, file }: Successor): Records["replacementRequest"] {
  return { machine, digest: hashOf("sha256", file.content) };
}

/** Tells whether a manager has asked for a successor. One of 0.7.0 lets a worker write any into its replacements. */
export function isRequested(view: ClusterView, { name, record: { next } }: Replacement): boolean {
  const stored = view.records.replacementRequest.get(name)?.value;
  if (next === undefined || stored?.machine !== next.machine) return false;
  return stored.digest === requestFor(next).digest;
}

/** Tells whether the scheduler has chosen a successor's machine, and can choose another. */
export function mayGoElsewhere({ cause }: Pick<Records["replacement"], "cause">): boolean {
  return isOneOf(cause, ["move", "rebalance", "shutdown"]);
}

/** Returns the message of each machine that has refused a replacement. */
export function refusalsIn(record: Records["replacement"]): Record<string, string> {
  const { phase, next, problem, refusedBy = {} } = record;
  if (phase !== "refused" || next === undefined) return refusedBy;
  return { ...refusedBy, [next.machine]: problem?.message ?? "" };
}

/** Returns why each machine that has refused a unit's move cannot start it. The scheduler avoids them. */
export function refusalsOfMove(view: ClusterView, unit: string): Map<string, string> {
  // A unit that has stopped anyway, as in a failover, takes any machine.
  const present = view.schedule.get(unit)?.value.machine;
  const move = withPresentFile(view, unit).find(
    ({ machine, record }) =>
      machine === present && view.machines.has(machine) && mayGoElsewhere(record),
  );
  return new Map(move && Object.entries(refusalsIn(move.record)));
}

/** Returns the machine that has prepared for a unit which is between two machines. */
export function preparedMachineOf(view: ClusterView, unit: string): string | undefined {
  if (view.schedule.has(unit)) return undefined;
  const moves = withPresentFile(view, unit).filter(
    ({ machine, record }) => record.phase !== "refused" && record.next?.machine !== machine,
  );
  // The record of the move before may not have ended yet.
  const id = moves.toSorted((a, b) => a.revision - b.revision).at(-1)?.record.next?.machine;
  const target = view.machines.get(id ?? "")?.value;
  const takesUnits = target?.schedulable && (target.availability ?? "active") === "active";
  return takesUnits ? id : undefined;
}

/** Tells whether other machines were asked to prepare for the shutdown of this one. */
export function isPreparingShutdown(view: ClusterView, id: string): boolean {
  return allReplacements(view).some(
    ({ machine, record }) => machine === id && record.cause === "shutdown" && record.next,
  );
}

/** Tells whether a machine answers for its successors. A worker may read and write through any manager. */
export function preparesItself(view: ClusterView, machine: string): boolean {
  if (!isUpWith(view, machine, "successors")) return false;
  return !view.machines.get(machine)?.value.worker || managersKnowSuccessors(view);
}

/** Tells whether every manager that is up knows the phases before the switch. */
export function managersKnowSuccessors(view: ClusterView): boolean {
  return [...view.machines.values()].every(
    ({ value }) => value.worker || hasCapability(value, "successors"),
  );
}

/** Describes a refusal, with the name of its machine. */
export function describeRefusal(view: ClusterView, machine: string, message: string): string {
  return `cannot start on ${nameOfMachine(view, machine)}: ${message}`;
}

/** Lists the replacements whose successors have the file which the unit has now. */
function withPresentFile(view: ClusterView, unit: string): Replacement[] {
  const hash = view.units.get(unit)?.value.hash;
  return replacementsOf(view, unit).filter(
    ({ record: { next } }) => next && next.file.hash === hash,
  );
}
