import { hasFreePorts } from "../filters/ports.js";
import type { Machines } from "../model/machines.js";
import type { SpreadGroup, UnitNode } from "../model/unit-node.js";
import { MachineSet } from "./machine-set.js";

type Accept = (rank: number) => boolean;

const NONE: readonly never[] = [];

/**
 * The order in which a unit tries machines:
 *
 * - machines on which its ports are free, which a launched unit even requires
 * - machines that are not avoided
 * - the highest total Affinity= weight
 * - the fewest instances of its template under the machine's values of its Spread= keys
 * - the strategy's load order
 * - the machine ID
 *
 * The criteria are compared in turn and never summed. So the first machine that accepts the unit is
 * the best, and the search can stop there.
 */
export class Preference {
  readonly #machines: Machines;
  /** A pool of sets, because allocating one costs more than filling it. */
  readonly #spare: MachineSet[] = [];

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  /** Returns the rank of the first candidate that passes `accept`, or -1. See LoadOrder.first. */
  first(unit: UnitNode, candidates: MachineSet, accept: Accept): number {
    if (unit.ports.length === 0 || unit.desired === "launched")
      return this.#byAvoidance(unit, candidates, accept);

    const isFree = (rank: number): boolean => hasFreePorts(unit, this.#machines.at(rank));
    const found = this.#byAvoidance(unit, candidates, (rank) => isFree(rank) && accept(rank));
    if (found >= 0) return found;
    return this.#byAvoidance(unit, candidates, (rank) => !isFree(rank) && accept(rank));
  }

  #byAvoidance(unit: UnitNode, candidates: MachineSet, accept: Accept): number {
    const { avoided } = this.#machines.fit;
    if (avoided === undefined) return this.#byAffinity(unit, candidates, accept);
    return this.using((part) => {
      part.copyFrom(candidates);
      part.removeAll(avoided);
      const found = this.#byAffinity(unit, part, accept);
      if (found >= 0) return found;
      part.copyFrom(candidates);
      part.keepOnly(avoided);
      return this.#byAffinity(unit, part, accept);
    });
  }

  #byAffinity(unit: UnitNode, candidates: MachineSet, accept: Accept): number {
    const { affinity, spreads } = unit;
    if (affinity === undefined) return this.#spread(spreads, 0, candidates, accept);
    for (const tier of this.#machines.fit.tiers(affinity)) {
      const found = this.using((inside) => {
        inside.copyFrom(candidates);
        inside.keepOnly(tier);
        return inside.isEmpty() ? -1 : this.#spread(spreads, 0, inside, accept);
      });
      if (found >= 0) return found;
    }
    return -1;
  }

  /** Lends a set from the pool for the duration of the call. Its content is arbitrary. */
  using<T>(work: (set: MachineSet) => T): T {
    let set = this.#spare.pop();
    if (set === undefined || set.words.length !== Math.ceil(this.#machines.ranks / 32)) {
      set = new MachineSet(this.#machines.ranks);
    }
    const result = work(set);
    this.#spare.push(set);
    return result;
  }

  /**
   * Searches the metadata values in order of their instance counts, starting with zero. Values with
   * equal counts are searched together. Machines in `without` are skipped, which avoids building a
   * set in the common case that the first machine accepts.
   */
  #spread(
    groups: readonly SpreadGroup[],
    index: number,
    candidates: MachineSet,
    accept: Accept,
    without: readonly MachineSet[] = NONE,
  ): number {
    const group = groups[index];
    if (group === undefined) return this.#machines.order.first(candidates, accept, without);
    const { key, counts } = group;
    if (counts.size === 0) return this.#spread(groups, index + 1, candidates, accept, without);
    const { fit } = this.#machines;
    const taken = [...without];
    for (const value of counts.keys()) taken.push(fit.having(key, value));
    if (!candidates.isCoveredBy(taken)) {
      const found = this.#spread(groups, index + 1, candidates, accept, taken);
      if (found >= 0) return found;
    }
    for (const siblings of [...new Set(counts.values())].sort((a, b) => a - b)) {
      const found = this.using((inside) => {
        inside.clear();
        for (const [value, count] of counts) {
          if (count === siblings) inside.addAll(fit.having(key, value));
        }
        inside.keepOnly(candidates);
        if (inside.isCoveredBy(without)) return -1;
        return this.#spread(groups, index + 1, inside, accept, without);
      });
      if (found >= 0) return found;
    }
    return -1;
  }
}
