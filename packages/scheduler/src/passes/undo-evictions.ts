import type { UnitNode } from "../model/unit-node.js";
import type { Scheduling } from "./candidates.js";
import { leadersFirst, sortedByName } from "./groups.js";
import { placeAll, withFollowers } from "./placement.js";

/**
 * Undoes needless evictions. If a unit was displaced by one that has since moved on, it returns to
 * its machine with its MachineOf= followers. Units are tried in name order. `returned` collects
 * those that have returned, so that none does so twice. Returns true if any unit returned.
 */
export function undoNeedlessEvictions(scheduling: Scheduling, returned: Set<UnitNode>): boolean {
  const { cluster } = scheduling;
  const away = cluster.changed(
    (unit) => unit.assigned !== undefined && unit.machine?.id !== unit.assigned,
  );
  let any = false;
  for (const unit of sortedByName(away)) {
    if (unit.machine === undefined || unit.machine.id === unit.assigned) continue;
    if (returned.has(unit) || !undoEviction(unit, scheduling)) continue;
    returned.add(unit);
    any = true;
  }
  return any;
}

function undoEviction(unit: UnitNode, { cluster }: Scheduling): boolean {
  const home = cluster.machines.byId.get(unit.assigned!);
  const from = unit.machine!;
  if (home === undefined) return false;
  const mark = cluster.mark();
  const movers = leadersFirst(sortedByName(withFollowers([unit], from)));
  for (const mover of movers) cluster.remove(mover);
  cluster.settleGlobals(from);
  const done =
    from.placed.every((other) => cluster.hasPeers(other, from)) && placeAll(movers, home, cluster);
  if (!done) cluster.rollback(mark);
  return done;
}
