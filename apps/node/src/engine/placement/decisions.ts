import type { Compare, KeyValue } from "@flotilla/kv";
import type { Action } from "@flotilla/scheduler";
import type { ClusterView } from "../../state/cluster-view.js";
import { recordDeparture } from "../../state/departures.js";
import { GUARDS_MAX, type GuardedWrite, guardedLimits } from "../../state/guarded-writes.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../state/registry.js";
import { unreadableOfMachine, unreadableOfUnit } from "../../state/unreadable.js";
import { txnOpsMax } from "../../store/txn-limit.js";

/** What becomes of one unit's place, as the store is to take it. */
export interface Decision extends GuardedWrite {
  /** One, or two: a unit that runs nowhere any more leaves one machine for another at once. */
  readonly actions: readonly Action[];
}

/** What the decisions were read from, and where they are written to. */
export interface DecisionContext {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  /** Limits the conditions of a decision. */
  readonly store?: KeyValue;
}

/**
 * What of a plan can be written now, one decision a unit, each with the revisions of what led to it: the unit
 * and what is wanted of it, its machine and what was set for that. Other units' places are not among them:
 * plans alone give places, and each is refused that another one came before (see `Engine`).
 *
 * A unit that some machine still has loaded is left for later, since a unit that moves stops first; so is
 * whoever needs it beside itself. Nobody else waits for them.
 */
export function decisions(actions: readonly Action[], context: DecisionContext): Decision[] {
  const { view, keys, store } = context;
  const guardsMax = store === undefined ? GUARDS_MAX : guardedLimits(txnOpsMax(store)).guards;
  const decided = new Map<string, Decision>();
  const later = new Set<string>();
  const guardsOf = machineGuards(context);
  for (const action of actions) {
    const { type, unit, machine, reason, after = [] } = action;
    if (isFrozen(action, view)) {
      later.add(unit);
      continue;
    }
    if (type === "unschedule") {
      decided.set(unit, unschedule(action, context));
      continue;
    }
    const leaders = after.flatMap((leader) => decided.get(leader) ?? []);
    // Who needs others beside it comes only if all that they depend on holds, too.
    const compare = new Set([
      noneUnder(keys.states(unit)),
      unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? -1),
      unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0),
      ...guardsOf(machine),
      ...leaders.flatMap((leader) => leader.compare),
    ]);
    const waits = view.states.has(unit) || after.some((leader) => later.has(leader));
    // With so many leaders it comes by the next plan, when they are there.
    if (waits || compare.size > guardsMax) {
      later.add(unit);
      continue;
    }
    decided.set(unit, {
      actions: [...(decided.get(unit)?.actions ?? []), action],
      compare: [...compare],
      success: [
        putOp(keys.schedule(unit), encodeRecord("schedule", { machine, reason })),
        // The put replaces the deletion of the old schedule. The record of the departure stays.
        ...(decided.get(unit)?.success.slice(1) ?? []),
      ],
    });
  }
  return [...decided.values()];
}

/** The plan was made without a record that this version cannot read, so this action may be wrong. */
function isFrozen({ unit, machine }: Action, view: ClusterView): boolean {
  if (view.unreadable.size === 0) return false;
  if (unreadableOfUnit(view, unit) !== undefined) return true;
  const current = view.schedule.get(unit)?.value.machine;
  if (current === undefined) return unreadableOfMachine(view, machine) !== undefined;
  if ((view.desired.get(unit)?.value.state ?? "inactive") === "inactive") return false;
  if (unreadableOfMachine(view, current) !== undefined) return true;
  // The unit may be leaving only because a neighbour that it needs is missing from the plan.
  return [...view.unreadable].some((key) => view.states.get(key.split("/")[1] ?? "")?.has(current));
}

/** A place is taken back as it was seen: any node may do that, without leading (see `rebalance`). */
function unschedule(action: Action, { view, keys }: DecisionContext): Decision {
  const key = keys.schedule(action.unit);
  const known = view.schedule.get(action.unit)?.modRevision ?? 0;
  const success = [deleteOp(key), ...recordDeparture({ view, keys }, action, Date.now())];
  return { actions: [action], compare: [unchanged(key, known)], success };
}

/** The same objects for all units of a machine, so that those who come together ask once. */
function machineGuards({ view, keys }: DecisionContext): (id: string) => readonly Compare[] {
  const known = new Map<string, readonly Compare[]>();
  return (id) => {
    let guards = known.get(id);
    if (guards === undefined) {
      guards = [
        unchanged(keys.machine(id), view.machines.get(id)?.modRevision ?? -1),
        unchanged(keys.override(id), view.overrides.get(id)?.modRevision ?? 0),
      ];
      known.set(id, guards);
    }
    return guards;
  };
}
