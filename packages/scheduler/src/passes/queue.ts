import { byName, type UnitNode } from "../model/unit-node.js";
import type { Strategy } from "../types.js";

/** A comparator for pending units. */
export type Order = (a: UnitNode, b: UnitNode) => number;

/**
 * Orders pending units by highest priority and then by name. With a strategy other than
 * `least-units`, larger units go first within a priority, because they are the hardest to fit.
 */
export function queueOrder(strategy: Strategy): Order {
  if (strategy === "least-units") return (a, b) => b.priority - a.priority || byName(a, b);
  return (a, b) => b.priority - a.priority || b.requests.size - a.requests.size || byName(a, b);
}

/** The pending units. Sorting is lazy, and covers only the units added since the last time. */
export class Queue {
  readonly order: Order;
  #sorted: readonly UnitNode[] = [];
  #added: UnitNode[] = [];
  #hasDeletions = false;

  constructor(order: Order) {
    this.order = order;
  }

  add(unit: UnitNode): void {
    unit.waits = true;
    // Deletion is lazy, so a unit that was just deleted may still be in the arrays.
    if (unit.queued) return;
    unit.queued = true;
    this.#added.push(unit);
  }

  delete(unit: UnitNode): void {
    if (!unit.waits) return;
    unit.waits = false;
    this.#hasDeletions = true;
  }

  /** Returns the pending units in order. Do not modify the array. */
  sorted(): readonly UnitNode[] {
    if (this.#hasDeletions) {
      const stays = (unit: UnitNode): boolean => {
        unit.queued = unit.waits;
        return unit.waits;
      };
      this.#sorted = this.#sorted.filter(stays);
      this.#added = this.#added.filter(stays);
      this.#hasDeletions = false;
    }
    if (this.#added.length > 0) {
      this.#sorted = merge(this.#sorted, this.#added.sort(this.order), this.order);
      this.#added = [];
    }
    return this.#sorted;
  }
}

/** Merges two sorted arrays. */
export function merge<T>(
  a: readonly T[],
  b: readonly T[],
  order: (a: T, b: T) => number,
): readonly T[] {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  const merged: T[] = [];
  let at = 0;
  for (const one of b) {
    while (at < a.length && order(a[at]!, one) <= 0) merged.push(a[at++]!);
    merged.push(one);
  }
  while (at < a.length) merged.push(a[at++]!);
  return merged;
}
