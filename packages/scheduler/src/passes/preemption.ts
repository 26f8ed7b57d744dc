import type { Cluster } from "../cluster/cluster.js";
import { fitsStatically } from "../filters/index.js";
import type { MachineNode } from "../model/machine-node.js";
import { byName, conflict, type Kind, type UnitNode } from "../model/unit-node.js";
import type { Resources } from "../types.js";
import type { Scheduling } from "./candidates.js";
import { admit, withFollowers } from "./placement.js";

/** A group's total requests, and the lowest priority among its units that request anything. */
interface Need extends Resources {
  readonly priority: number;
}

/** A possible preemption on one machine. */
interface Preemption {
  readonly machine: MachineNode;
  readonly victims: readonly UnitNode[];
  /** The highest priority among the victims. */
  readonly priority: number;
}

/** The preempted units, and the priority that preempted them. */
export interface PreemptionResult {
  readonly victims: readonly UnitNode[];
  readonly priority: number;
}

/**
 * Places a unit, or a MachineOf= group with its leaders first, by preempting units of lower
 * priority. It chooses the machine with the lowest maximum victim priority, then the fewest
 * victims, then by the first unit's preference. Preemption only frees resources: the machine must
 * already pass all other constraints. Returns undefined if no machine qualifies.
 */
export function preempt(
  group: readonly UnitNode[],
  scheduling: Scheduling,
): PreemptionResult | undefined {
  const { cluster, candidates } = scheduling;
  const need = needOf(group);
  if (need === undefined || !cluster.hasBelow(need.priority)) return undefined;
  if (group.some(({ replaces }) => replaces !== undefined)) return undefined;
  const kind = cluster.units.kindOfAll(group);
  for (const failed = new Set<MachineNode>(); ;) {
    const preemption = cheapestPreemption(group, kind, need, failed, scheduling);
    if (preemption === undefined) return undefined;
    if (applyPreemption(group, preemption, cluster))
      return { victims: preemption.victims, priority: need.priority };
    failed.add(preemption.machine);
    // This failure is rare for one unit, but any member of a group can cause it, so cache it.
    if (group.length > 1) candidates.preemptionFailed(kind, preemption.machine);
  }
}

function needOf(group: readonly UnitNode[]): Need | undefined {
  const need = { cpu: 0, memory: 0, tasks: 0, priority: Number.POSITIVE_INFINITY };
  for (const { requests, priority } of group) {
    if (requests.none) continue;
    need.cpu += requests.cpu;
    need.memory += requests.memory;
    need.tasks += requests.tasks;
    need.priority = Math.min(need.priority, priority);
  }
  return need.priority === Number.POSITIVE_INFINITY ? undefined : need;
}

function cheapestPreemption(
  group: readonly UnitNode[],
  kind: Kind,
  need: Need,
  failed: ReadonlySet<MachineNode>,
  { cluster, preference, candidates }: Scheduling,
): Preemption | undefined {
  let best: Preemption | undefined;
  preference.using((set) => {
    candidates.ofPushing(group, kind, set);
    preference.first(group[0]!, set, (rank) => {
      const machine = cluster.machines.at(rank);
      if (failed.has(machine)) return false;
      const allowed = allowedTogether(group, machine, cluster);
      const victims = allowed ? victimsOn(machine, need) : undefined;
      if (victims === undefined) {
        candidates.preemptionFailed(kind, machine);
        return false;
      }
      const priority = Math.max(...victims.map((victim) => victim.priority));
      const better =
        best === undefined ||
        priority < best.priority ||
        (priority === best.priority && victims.length < best.victims.length);
      if (better) best = { machine, victims, priority };
      return false;
    });
  });
  return best;
}

/** Checks each unit as if the earlier ones were placed, ignoring resources. It changes nothing. */
function allowedTogether(
  group: readonly UnitNode[],
  machine: MachineNode,
  cluster: Cluster,
): boolean {
  return group.every((unit, place) => {
    const isBeside = (test: (other: UnitNode) => boolean): boolean =>
      group.some((other, i) => i < place && test(other));
    return (
      fitsStatically(unit, machine, cluster) &&
      unit.peers.every(
        (peer) => cluster.isOn(peer, machine) || isBeside((other) => other === peer.unit),
      ) &&
      !cluster.hasConflict(unit, machine) &&
      !isBeside((other) => conflict(unit, other)) &&
      cluster.replacersOf(unit, machine).length === 0
    );
  });
}

/**
 * Selects victims by lowest priority, then largest size, until there is room. Then spares those
 * that need not leave, highest priority first.
 */
function victimsOn(machine: MachineNode, need: Need): UnitNode[] | undefined {
  const lower = machine.placed.filter((one) => one.priority < need.priority);
  if (roomWithout([], machine, need) || !roomWithout(lower, machine, need)) return undefined;
  lower.sort(
    (a, b) => a.priority - b.priority || b.requests.size - a.requests.size || byName(a, b),
  );
  const leaving = new Set<UnitNode>();
  for (const one of lower) {
    if (roomWithout(leaving, machine, need)) break;
    const all = withFollowers([one], machine);
    if (all.every(({ priority }) => priority < need.priority)) {
      for (const each of all) leaving.add(each);
    }
  }
  if (!roomWithout(leaving, machine, need)) return undefined;
  for (const one of [...leaving].reverse()) {
    leaving.delete(one);
    const alone = one.peers.some(({ unit }) => unit !== undefined && leaving.has(unit));
    if (alone || !roomWithout(leaving, machine, need)) leaving.add(one);
  }
  return [...leaving];
}

function roomWithout(
  leaving: Iterable<UnitNode>,
  { used, capacity }: MachineNode,
  need: Need,
): boolean {
  let { cpu, memory, tasks } = used;
  for (const one of leaving) {
    cpu -= one.requests.cpu;
    memory -= one.requests.memory;
    tasks -= one.requests.tasks;
  }
  return (
    (need.cpu === 0 || cpu + need.cpu <= capacity.cpu) &&
    (need.memory === 0 || memory + need.memory <= capacity.memory) &&
    (need.tasks === 0 || tasks + need.tasks <= capacity.tasks)
  );
}

function applyPreemption(
  group: readonly UnitNode[],
  { machine, victims }: Preemption,
  cluster: Cluster,
): boolean {
  const mark = cluster.mark();
  for (const victim of victims) cluster.remove(victim);
  const done = admit(group, machine, cluster);
  if (!done) cluster.rollback(mark);
  return done;
}
