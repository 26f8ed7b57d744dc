import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import type { Strategy } from "../types.js";
import type { Scheduling } from "./candidates.js";
import { isAlone, movable, sortedByName } from "./groups.js";
import { placeAll } from "./placement.js";

/** Whether a unit may leave its machine. */
type MayMove = (unit: string) => boolean;

/**
 * Moves at most `maxMoves` validly placed units, and returns them. Units in a MachineOf= group
 * stay.
 *
 * With `pack`, it empties machines, least loaded first, each completely or not at all. Otherwise it
 * first spreads instances, and then moves one unit at a time from the most loaded machine that can
 * give one up. The target is the machine that the unit prefers most, and the move must even out the
 * two loads.
 */
export function rebalance(
  maxMoves: number,
  strategy: Strategy,
  scheduling: Scheduling,
  mayMove: MayMove,
): UnitNode[] {
  const find = strategy === "pack" ? emptyOne : evenOut;
  const done = new Set<MachineNode>();
  const moved = strategy === "pack" ? [] : respread(maxMoves, scheduling, mayMove);
  for (;;) {
    const from = nextSource(scheduling, strategy, done);
    if (from === undefined || moved.length >= maxMoves) return moved;
    const found = find(from, maxMoves - moved.length, scheduling, mayMove);
    if (found.length === 0) done.add(from);
    moved.push(...found);
  }
}

/**
 * Moves at most `maxMoves` instances to machines where fewer instances of their template share the
 * values of their Spread= keys, whatever the loads are. The most loaded machines give first.
 */
export function respread(maxMoves: number, scheduling: Scheduling, mayMove: MayMove): UnitNode[] {
  const { cluster } = scheduling;
  const moved = new Set<UnitNode>();
  for (const from of cluster.machines.sorted().sort((a, b) => b.level - a.level)) {
    const spreading = movable(from).filter((unit) => unit.spreads.length > 0 && isAlone(unit));
    for (const unit of sortedByName(spreading)) {
      if (moved.size >= maxMoves) return [...moved];
      const before = instancesAt(unit, from);
      if (before.every((count) => count < 2) || moved.has(unit) || !mayMove(unit.name)) continue;
      const mark = cluster.mark();
      const to = moveAnywhere(unit, scheduling, () => true);
      const after = to === undefined ? before : instancesAt(unit, to);
      const change = after.map((count, i) => count - before[i]!).find((by) => by !== 0) ?? 0;
      if (change < 0) moved.add(unit);
      else cluster.rollback(mark);
    }
  }
  return [...moved];
}

/** For each Spread= key, counts the placed instances under the machine's value. */
function instancesAt({ spreads }: UnitNode, { machine: { metadata } }: MachineNode): number[] {
  return spreads.map(
    ({ key, counts }) => counts.get(Object.hasOwn(metadata, key) ? metadata[key]! : "") ?? 0,
  );
}

/** Returns the most loaded machine not yet done, or with `pack` the least loaded. Ties go by ID. */
function nextSource(
  { cluster }: Scheduling,
  strategy: Strategy,
  done: ReadonlySet<MachineNode>,
): MachineNode | undefined {
  let next: MachineNode | undefined;
  for (const machine of cluster.machines.sorted()) {
    if (done.has(machine) || movable(machine).length === 0) continue;
    const sooner =
      next === undefined ||
      (strategy === "pack" ? machine.level < next.level : machine.level > next.level);
    if (sooner) next = machine;
  }
  return next;
}

function evenOut(
  from: MachineNode,
  _: number,
  scheduling: Scheduling,
  mayMove: MayMove,
): UnitNode[] {
  const { cluster } = scheduling;
  for (const unit of sortedByName(movable(from))) {
    if (!isAlone(unit) || !mayMove(unit.name)) continue;
    const mark = cluster.mark();
    const before = from.level;
    // The current machine is a candidate too, so a unit never moves to one that it prefers less.
    const to = moveAnywhere(unit, scheduling, () => true);
    if (to !== undefined && to !== from && to.level < before) return [unit];
    cluster.rollback(mark);
  }
  return [];
}

function emptyOne(
  from: MachineNode,
  maxMoves: number,
  scheduling: Scheduling,
  mayMove: MayMove,
): UnitNode[] {
  const { cluster } = scheduling;
  const units = movable(from);
  if (units.length > maxMoves || !units.every(isAlone)) return [];
  if (!units.every(({ name }) => mayMove(name))) return [];
  const mark = cluster.mark();
  const used = (to: MachineNode): boolean => to !== from && movable(to).length > 0;
  const largestFirst = sortedByName(units).sort((a, b) => b.requests.size - a.requests.size);
  if (largestFirst.every((unit) => moveAnywhere(unit, scheduling, used) !== undefined)) {
    return units;
  }
  cluster.rollback(mark);
  return [];
}

/** Moves the unit to its most preferred machine that is `allowed` and can run it. */
function moveAnywhere(
  unit: UnitNode,
  { cluster, preference, candidates }: Scheduling,
  allowed: (machine: MachineNode) => boolean,
): MachineNode | undefined {
  cluster.remove(unit);
  const found = preference.using((set) => {
    candidates.of(unit, set);
    return preference.first(unit, set, (rank) => {
      const machine = cluster.machines.at(rank);
      return allowed(machine) && placeAll([unit], machine, cluster);
    });
  });
  return found < 0 ? undefined : cluster.machines.at(found);
}
