import type { Cluster } from "../cluster/cluster.js";
import { firstRefusal, fitsStatically, passesAll } from "../filters/index.js";
import type { MachineNode } from "../model/machine-node.js";
import { byName, type UnitNode } from "../model/unit-node.js";
import { sortedByName } from "./groups.js";

/** Returns the unit's assigned machine if it still passes the static constraints. */
export function validAssignedMachine(unit: UnitNode, cluster: Cluster): MachineNode | undefined {
  if (unit.assigned === undefined || !unit.placeable) return undefined;
  const machine = cluster.machines.byId.get(unit.assigned);
  return machine !== undefined && fitsStatically(unit, machine, cluster) ? machine : undefined;
}

/** Explains why `validAssignedMachine` returned undefined for an assigned unit. */
export function misplacedReason(unit: UnitNode, cluster: Cluster): string {
  if (!unit.wanted) return "target state inactive";
  if (unit.global) return "unit is global now";
  const machine = cluster.machines.byId.get(unit.assigned!);
  if (machine === undefined) return `target Machine(${unit.assigned!}) went away`;
  return evictionReason(unit, machine, cluster);
}

/** Returns the reason, in fleet's wording, why a unit must leave its machine. */
export function evictionReason(unit: UnitNode, machine: MachineNode, cluster: Cluster): string {
  const why = firstRefusal(unit, machine, cluster)?.reason ?? "preempted by another unit";
  return `target Machine(${machine.id}) unable to run unit: ${why}`;
}

/**
 * fleet's unschedule pass for one machine: evicts only the units that must leave for the remaining
 * placements to be valid. Units are evicted in this order:
 *
 * - the victims of Replaces=
 * - those with the most conflicts, and of those the latest to ask for room
 * - if capacity is exceeded, those with the lowest priority, and of those the latest to ask for room
 *
 * On a tie, the last by name leaves. The result depends only on this machine's units. Returns the
 * evicted units, each with the reason.
 */
export function evict(machine: MachineNode, cluster: Cluster): Map<UnitNode, string> {
  const leaving = new Set<UnitNode>();
  const leave = (unit: UnitNode): void => {
    cluster.remove(unit);
    leaving.add(unit);
  };
  evictWithoutPeers(machine, cluster, leave);
  for (const victim of replacedOn(machine, cluster)) leave(victim);
  whileFound(() => mostConflicts(machine, cluster), leave);
  whileFound(() => lowestOverCapacity(machine), leave);
  evictWithoutPeers(machine, cluster, leave);
  restoreCompatible(machine, cluster, leaving);
  return new Map([...leaving].map((unit) => [unit, evictionReason(unit, machine, cluster)]));
}

function whileFound(find: () => UnitNode | undefined, each: (unit: UnitNode) => void): void {
  for (let unit = find(); unit !== undefined; unit = find()) each(unit);
}

/** Evicts the units that lack a MachineOf= target on the machine, transitively. */
function evictWithoutPeers(
  machine: MachineNode,
  cluster: Cluster,
  leave: (unit: UnitNode) => void,
): void {
  for (;;) {
    cluster.settleGlobals(machine);
    const withoutPeers = machine.placed.filter((unit) => !cluster.hasPeers(unit, machine));
    if (withoutPeers.length === 0) return;
    for (const unit of withoutPeers) leave(unit);
  }
}

function replacedOn(machine: MachineNode, cluster: Cluster): UnitNode[] {
  return machine.placed
    .filter((unit) => cluster.replacersOf(unit, machine).length > 0)
    .sort(byName);
}

function mostConflicts(machine: MachineNode, cluster: Cluster): UnitNode | undefined {
  let worst: UnitNode | undefined;
  let most = 0;
  for (const unit of machine.placed) {
    if (!cluster.hasConflict(unit, machine)) continue;
    const count = cluster.conflictsOf(unit, machine).length;
    if (worst !== undefined && (count < most || (count === most && isLater(worst, unit)))) {
      continue;
    }
    worst = unit;
    most = count;
  }
  return worst;
}

/** Returns the lowest-priority unit among those that request an overcommitted resource. */
function lowestOverCapacity({ used, capacity, placed }: MachineNode): UnitNode | undefined {
  const cpu = used.cpu > capacity.cpu;
  const memory = used.memory > capacity.memory;
  const tasks = used.tasks > capacity.tasks;
  if (!cpu && !memory && !tasks) return undefined;
  let least: UnitNode | undefined;
  for (const unit of placed) {
    const { requests } = unit;
    const shares =
      (cpu && requests.cpu > 0) || (memory && requests.memory > 0) || (tasks && requests.tasks > 0);
    if (!shares) continue;
    if (least === undefined || yieldsTo(unit, least)) least = unit;
  }
  return least;
}

/** Tells whether `unit` leaves an overcommitted machine before `other` does. */
function yieldsTo(unit: UnitNode, other: UnitNode): boolean {
  if (unit.priority !== other.priority) return unit.priority < other.priority;
  return isLater(unit, other);
}

/** Tells whether `unit` asked for room after `other` did. On a tie, their names decide. */
function isLater(unit: UnitNode, other: UnitNode): boolean {
  const laterBy = (unit.job.requestedAt ?? 0) - (other.job.requestedAt ?? 0);
  return laterBy === 0 ? byName(unit, other) > 0 : laterBy > 0;
}

/** Restores the evicted units that are compatible with all units that stayed. */
function restoreCompatible(machine: MachineNode, cluster: Cluster, leaving: Set<UnitNode>): void {
  for (let again = leaving.size > 0; again;) {
    again = false;
    for (const unit of sortedByName(leaving)) {
      if (!passesAll(unit, machine, cluster)) continue;
      if (cluster.victimsOf(unit, machine).length > 0) continue;
      cluster.place(unit, machine);
      leaving.delete(unit);
      again = true;
    }
  }
}
