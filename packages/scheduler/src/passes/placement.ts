import type { Cluster } from "../cluster/cluster.js";
import { allRefusals, type DetailedRefusal, passesAll, passesRules } from "../filters/index.js";
import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import type { Scheduling } from "./candidates.js";
import { connected, leadersFirst, sortedByName } from "./groups.js";

/**
 * Places the unit if every constraint allows it, after moving the victims of its Replaces= to other
 * machines. If it returns false, no placement has changed.
 */
export function tryPlace(unit: UnitNode, machine: MachineNode, scheduling: Scheduling): boolean {
  const { cluster, candidates } = scheduling;
  if (!passesRules(unit, machine, cluster)) {
    candidates.refused(unit, machine, "rules");
    return false;
  }
  // Room is checked after the victims have left, because they may free enough.
  const victims = cluster.victimsOf(unit, machine);
  if (victims.length > 0) return displace(unit, machine, victims, scheduling);
  if (!cluster.hasRoom(unit, machine)) {
    candidates.refused(unit, machine, "room");
    return false;
  }
  cluster.place(unit, machine);
  return true;
}

/** Returns the first reason why `tryPlace` would fail. It changes nothing. */
export function refusalOf(
  unit: UnitNode,
  machine: MachineNode,
  scheduling: Scheduling,
): DetailedRefusal | undefined {
  return refusalsOf(unit, machine, scheduling)[0];
}

/** Returns every reason why `tryPlace` would fail. It changes nothing. */
export function refusalsOf(
  unit: UnitNode,
  machine: MachineNode,
  scheduling: Scheduling,
): DetailedRefusal[] {
  const { cluster } = scheduling;
  const victims = cluster.victimsOf(unit, machine);
  if (victims.length === 0 || !passesRules(unit, machine, cluster)) {
    return allRefusals(unit, machine, cluster);
  }
  const mark = cluster.mark();
  const moved = displace(unit, machine, victims, scheduling);
  cluster.rollback(mark);
  if (moved) return [];
  const names = victims.map(({ name }) => name).join(" and ");
  const reason = `replaces ${names}, which cannot move elsewhere,`;
  return [{ machine: machine.id, option: "Replaces", reason, summary: reason }];
}

/**
 * Places the unit in place of its victims and their MachineOf= followers. All of those must fit on
 * other machines without displacing any unit. So there are no cascades, and Replaces= never leaves
 * a unit without a machine.
 */
function displace(
  unit: UnitNode,
  machine: MachineNode,
  victims: readonly UnitNode[],
  scheduling: Scheduling,
): boolean {
  const { cluster } = scheduling;
  const mark = cluster.mark();
  const displacedUnits = withFollowers(victims, machine);
  for (const displaced of displacedUnits) cluster.remove(displaced);
  const done =
    admit([unit], machine, cluster) &&
    connected(sortedByName(displacedUnits)).every((group) =>
      moveTogether(group, machine, scheduling),
    );
  if (!done) cluster.rollback(mark);
  return done;
}

/**
 * Places the units in order, and starts the global units that now fit. Returns false if a unit does
 * not fit, or if any unit on the machine loses a MachineOf= target. The caller must then roll back.
 */
export function admit(units: readonly UnitNode[], machine: MachineNode, cluster: Cluster): boolean {
  for (const unit of units) {
    if (!passesAll(unit, machine, cluster)) return false;
    cluster.place(unit, machine);
  }
  cluster.settleGlobals(machine);
  return machine.placed.every((other) => cluster.hasPeers(other, machine));
}

/** Returns the units with their transitive MachineOf= followers on the machine. */
export function withFollowers(units: readonly UnitNode[], machine: MachineNode): UnitNode[] {
  const all = new Set(units);
  for (const unit of all) {
    for (const follower of unit.followers ?? []) {
      if (follower.machine === machine) all.add(follower);
    }
  }
  return [...all];
}

/** Places unplaced units together on a machine other than `from`, without displacing any unit. */
export function moveTogether(
  group: readonly UnitNode[],
  from: MachineNode,
  { cluster, preference }: Scheduling,
): boolean {
  const { machines } = cluster;
  const ordered = leadersFirst(group);
  const leader = ordered[0]!;
  const found = preference.first(leader, machines.fit.eligible(leader.shape), (rank) => {
    const machine = machines.at(rank);
    return machine !== from && placeAll(ordered, machine, cluster);
  });
  return found >= 0;
}

/** Places either all of the units or none, without displacing any unit. */
export function placeAll(
  ordered: readonly UnitNode[],
  machine: MachineNode,
  cluster: Cluster,
): boolean {
  const mark = cluster.mark();
  const all = ordered.every((unit) => {
    if (!passesAll(unit, machine, cluster)) return false;
    if (cluster.victimsOf(unit, machine).length > 0) return false;
    cluster.place(unit, machine);
    return true;
  });
  if (!all) cluster.rollback(mark);
  return all;
}
