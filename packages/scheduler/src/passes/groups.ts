import type { MachineNode } from "../model/machine-node.js";
import { byName, type UnitNode } from "../model/unit-node.js";

/**
 * Splits units into the connected components of MachineOf=. The groups, and the units in each, keep
 * the given order.
 */
export function connected(ordered: readonly UnitNode[]): UnitNode[][] {
  const places = new Map(ordered.map((unit, place) => [unit, place]));
  const left = new Set(ordered);
  const groups: UnitNode[][] = [];
  for (const start of ordered) if (left.has(start)) groups.push(takeGroup(start, left));
  for (const group of groups) group.sort((a, b) => places.get(a)! - places.get(b)!);
  return groups;
}

/** Removes `start` and all units connected to it by MachineOf= from `left`, and returns them. */
export function takeGroup(start: UnitNode, left: Set<UnitNode>): UnitNode[] {
  const group: UnitNode[] = [];
  const take = (unit: UnitNode | undefined): void => {
    if (unit !== undefined && left.delete(unit)) group.push(unit);
  };
  take(start);
  for (const { peers, followers } of group) {
    for (const peer of peers) take(peer.unit);
    followers?.forEach(take);
  }
  return group;
}

/** Returns true if the unit has no MachineOf= and no other unit's MachineOf= names it. */
export function isAlone(unit: UnitNode): boolean {
  return unit.peers.length === 0 && unit.followers === undefined;
}

/**
 * Sorts topologically, so that each unit follows its MachineOf= targets unless they form a cycle.
 * Otherwise the given order is kept.
 */
export function leadersFirst(ordered: readonly UnitNode[]): readonly UnitNode[] {
  if (ordered.length === 2) {
    const [one, other] = ordered as readonly [UnitNode, UnitNode];
    return one.peers.some(({ unit }) => unit === other) ? [other, one] : ordered;
  }
  const left = new Set(ordered.filter((unit) => !isAlone(unit)));
  if (left.size < 2) return ordered;
  const result: UnitNode[] = [];
  for (const start of ordered) {
    if (isAlone(start)) result.push(start);
    else if (left.delete(start)) visit(start, left, result);
  }
  return result;
}

/** Searches depth first. It is iterative, because a chain may include every unit. */
function visit(start: UnitNode, left: Set<UnitNode>, result: UnitNode[]): void {
  const stack = [{ unit: start, next: 0 }];
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    const peer = top.unit.peers[top.next++];
    if (peer === undefined) {
      stack.pop();
      result.push(top.unit);
    } else if (peer.unit !== undefined && left.delete(peer.unit)) {
      stack.push({ unit: peer.unit, next: 0 });
    }
  }
}

/** Returns the machine's units, except for completed batch units, which never run again. */
export function movable({ placed }: MachineNode): UnitNode[] {
  return placed.filter(({ finished }) => !finished);
}

export function sortedByName(units: Iterable<UnitNode>): UnitNode[] {
  return [...units].sort(byName);
}
