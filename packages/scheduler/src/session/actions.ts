import type { UnitNode } from "../model/unit-node.js";
import { evictionReason, misplacedReason } from "../passes/eviction.js";
import { leadersFirst, sortedByName } from "../passes/groups.js";
import type { Action } from "../types.js";
import type { Base } from "./base.js";

/** Returns the actions that turn the reported placements into the planned ones. */
export function actions(base: Base, reasons: ReadonlyMap<UnitNode, string>): Action[] {
  const { cluster, queue } = base;
  const isMoved = (unit: UnitNode): boolean => unit.assigned !== unit.machine?.id;
  // Pending units come first. They are mostly in name order, so even a million sort quickly.
  const moved = [
    ...queue.sorted().filter(isMoved),
    ...cluster.changed((unit) => !unit.waits && !unit.global && isMoved(unit)),
  ];
  const leaving = moved.filter((unit) => unit.assigned !== undefined);
  return [
    ...unschedules(base, [...new Set([...leaving, ...base.misplaced])], reasons),
    ...schedules(leaving.length === 0 ? moved : moved.filter(isScheduled)),
  ];
}

/** Returns true if the plan gives the unit a new machine. */
function isScheduled(unit: UnitNode | undefined): boolean {
  return unit?.machine !== undefined && unit.assigned !== unit.machine.id;
}

function unschedules(
  { cluster, orphanedPlacements, misplaced }: Base,
  leaving: readonly UnitNode[],
  reasons: ReadonlyMap<UnitNode, string>,
): Action[] {
  const unknown = [...orphanedPlacements].sort(([a], [b]) => (a < b ? -1 : 1));
  const reasonOf = (unit: UnitNode): string => {
    if (misplaced.has(unit)) return misplacedReason(unit, cluster);
    // Units displaced by Replaces= have no recorded reason.
    return (
      reasons.get(unit) ?? evictionReason(unit, cluster.machines.byId.get(unit.assigned!)!, cluster)
    );
  };
  return [
    ...unknown.map(([unit, machine]): Action => {
      return { type: "unschedule", unit, machine, reason: "unit no longer exists" };
    }),
    ...[...leadersFirst(sortedByName(leaving))].reverse().map((unit): Action => {
      const { name, assigned } = unit;
      return { type: "unschedule", unit: name, machine: assigned!, reason: reasonOf(unit) };
    }),
  ];
}

function schedules(moved: readonly UnitNode[]): Action[] {
  const ordered = leadersFirst(sortedByName(moved));
  return ordered.map(({ name, desired, peers, machine }): Action => {
    const reason =
      desired === "loaded"
        ? "target state loaded and unit not scheduled"
        : "target state launched and unit not scheduled";
    const action = { type: "schedule", unit: name, machine: machine!.id, reason } as const;
    if (peers.length === 0) return action;
    const after = peers.filter(({ unit }) => isScheduled(unit)).map(({ name }) => name);
    if (after.length === 0) return action;
    return { type: "schedule", unit: name, machine: machine!.id, reason, after };
  });
}
