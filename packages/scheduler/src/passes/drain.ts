import type { UnitNode } from "../model/unit-node.js";
import type { Scheduling } from "./candidates.js";
import { connected, movable, sortedByName } from "./groups.js";
import { moveTogether } from "./placement.js";

/**
 * Moves units off draining machines, in order of machine ID and unit name, and returns them. At
 * most `atOnce` moves are in progress, including the `underWay` that already are. A MachineOf=
 * group moves together, and one larger than `atOnce` moves only when no other move is in progress.
 * A unit that fits nowhere else stays, and so does the group of one that `mayMove` refuses.
 */
export function drain(
  atOnce: number,
  underWay: number,
  scheduling: Scheduling,
  mayMove: (unit: string, moved: readonly string[]) => boolean,
): UnitNode[] {
  const { cluster } = scheduling;
  const moved: UnitNode[] = [];
  for (const from of cluster.machines.sorted()) {
    if (from.availability !== "draining") continue;
    for (const group of connected(sortedByName(movable(from)))) {
      const moving = underWay + moved.length;
      const mayGo = moving === 0 ? atOnce > 0 : moving + group.length <= atOnce;
      if (!mayGo) continue;
      const movedNames = moved.map(({ name }) => name);
      if (!group.every(({ name }) => mayMove(name, movedNames))) continue;
      const mark = cluster.mark();
      for (const unit of group) cluster.remove(unit);
      if (moveTogether(group, from, scheduling)) moved.push(...group);
      else cluster.rollback(mark);
    }
  }
  return moved;
}
