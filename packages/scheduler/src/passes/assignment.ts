import type { MachineSet } from "../cluster/machine-set.js";
import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import type { Scheduling } from "./candidates.js";
import { isAlone, leadersFirst, takeGroup } from "./groups.js";
import { tryPlace } from "./placement.js";
import { preempt } from "./preemption.js";
import type { Order } from "./queue.js";
import { undoNeedlessEvictions } from "./undo-evictions.js";

/** The result of the schedule pass. */
export interface Assignment {
  /** The units that no machine accepted, in queue order. */
  readonly waiting: readonly UnitNode[];
  /** The preempted units, each with the reason. */
  readonly pushed: ReadonlyMap<UnitNode, string>;
}

/**
 * fleet's schedule pass: gives each pending unit the best machine that can run it. A MachineOf=
 * group goes to the machine that accepts most of its units. Rounds repeat until nothing more can be
 * placed and no needless eviction can be undone.
 */
export function assign(
  queue: readonly UnitNode[],
  inOrder: Order,
  scheduling: Scheduling,
): Assignment {
  const pushed = new Map<UnitNode, string>();
  const returned = new Set<UnitNode>();
  let waiting = queue;
  for (;;) {
    const round = new Round(waiting, inOrder, pushed, scheduling);
    round.run();
    if (!round.placedAny && !undoNeedlessEvictions(scheduling, returned))
      return { waiting, pushed };
    // A unit that moved may have made room for one that was refused earlier.
    waiting = waiting.filter((unit) => unit.machine === undefined);
    const displacedUnits = round.displacedUnits.filter((unit) => unit.machine === undefined);
    if (displacedUnits.length > 0)
      waiting = [...new Set([...waiting, ...displacedUnits])].sort(inOrder);
  }
}

/** One attempt to place every pending unit. */
class Round {
  readonly #waiting: readonly UnitNode[];
  readonly #inOrder: Order;
  readonly #pushed: Map<UnitNode, string>;
  readonly #scheduling: Scheduling;
  /** The units that were preempted in this round. */
  readonly displacedUnits: UnitNode[] = [];
  placedAny = false;

  constructor(
    waiting: readonly UnitNode[],
    inOrder: Order,
    pushed: Map<UnitNode, string>,
    scheduling: Scheduling,
  ) {
    this.#waiting = waiting;
    this.#inOrder = inOrder;
    this.#pushed = pushed;
    this.#scheduling = scheduling;
  }

  run(): void {
    const tied = new Set(this.#waiting.filter((unit) => !isAlone(unit)));
    for (const unit of this.#waiting) {
      if (isAlone(unit)) this.#placeSingle(unit);
      else if (tied.has(unit)) {
        this.#placeGroup(leadersFirst(takeGroup(unit, tied).sort(this.#inOrder)));
      }
    }
  }

  /** Places the rest of the group on the best machine, until no machine accepts any more of it. */
  #placeGroup(group: readonly UnitNode[]): void {
    let left = group;
    while (left.length > 1 && this.#placeMost(left)) {
      left = left.filter((unit) => unit.machine === undefined);
    }
    if (left.length === 1) this.#placeSingle(left[0]!);
    else for (const unit of left) this.#preemptFor([unit]);
  }

  #placeSingle(unit: UnitNode): void {
    const { cluster, preference, candidates } = this.#scheduling;
    if (candidates.exhausted(unit)) return;
    let narrowed = unit.kind !== undefined;
    const found = preference.using((set) => {
      candidates.of(unit, set);
      this.#restrictToPeer(unit, set);
      return preference.first(unit, set, (rank) => {
        if (tryPlace(unit, cluster.machines.at(rank), this.#scheduling)) return true;
        if (!narrowed) candidates.narrow(unit, set);
        narrowed = true;
        return false;
      });
    });
    if (found >= 0) this.#placed(unit);
    else if (!this.#preemptFor([unit])) candidates.exhaust(unit);
  }

  /** Restricts `set` to the machine of the unit's first MachineOf= target. */
  #restrictToPeer(unit: UnitNode, set: MachineSet): void {
    const peer = unit.peers[0]?.unit;
    if (peer === undefined || peer.global) return;
    const only = peer.machine;
    const able = only !== undefined && set.has(only.rank);
    set.clear();
    if (able) set.add(only.rank);
  }

  /**
   * Places the whole group on one machine, by preemption if necessary. Failing that, places as many
   * units as one machine accepts. Returns false if it placed none.
   */
  #placeMost(group: readonly UnitNode[]): boolean {
    const { cluster, preference, candidates } = this.#scheduling;
    let best: MachineNode | undefined;
    let most = 0;
    const found = preference.using((any) => {
      candidates.of(group[0]!, any);
      for (const unit of group.slice(1)) {
        preference.using((set) => {
          candidates.of(unit, set);
          any.addAll(set);
        });
      }
      return preference.first(group[0]!, any, (rank) => {
        const machine = cluster.machines.at(rank);
        const mark = cluster.mark();
        const count = this.#placeOn(machine, group);
        if (count === group.length) return true;
        cluster.rollback(mark);
        if (count > most) {
          most = count;
          best = machine;
        }
        return false;
      });
    });
    if (found < 0 && this.#preemptFor(group)) return true;
    if (found < 0 && best !== undefined) this.#placeOn(best, group);
    for (const unit of group) if (unit.machine !== undefined) this.#placed(unit);
    return found >= 0 || best !== undefined;
  }

  #placeOn(machine: MachineNode, group: readonly UnitNode[]): number {
    let count = 0;
    for (const unit of group) if (tryPlace(unit, machine, this.#scheduling)) count += 1;
    return count;
  }

  #preemptFor(group: readonly UnitNode[]): boolean {
    const preemption = preempt(group, this.#scheduling);
    if (preemption === undefined) return false;
    for (const unit of group) this.#placed(unit);
    const names = group.map(({ name }) => name).join(" and ");
    for (const victim of preemption.victims) {
      this.displacedUnits.push(victim);
      const reason = `preempted by ${names}, priority ${preemption.priority} over ${victim.priority}`;
      this.#pushed.set(victim, reason);
    }
    return true;
  }

  #placed(unit: UnitNode): void {
    this.placedAny = true;
    // Only pending units need their equivalence class.
    unit.kind = undefined;
  }
}
