import type { Compare, KeyValue } from "@flotilla/kv";
import type { Action } from "@flotilla/scheduler";
import type { RegistryKeys } from "../../state/keys.js";
import { recordDeparture } from "../../state/placement/departures.js";
import { encodeRecord } from "../../state/records.js";
import { interruptRun } from "../../state/runs/interrupted-run.js";
import { lacksResult } from "../../state/runs/running-jobs.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfMachine, unreadableOfUnit } from "../../state/view/unreadable.js";
import { GUARDS_MAX, type GuardedWrite, guardedLimits } from "../../state/writes/guarded-writes.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";

/** A change to one unit's placement, as a guarded write. */
export interface Decision extends GuardedWrite {
  /** One action, or two if a unit that is no longer loaded anywhere moves in one step. */
  readonly actions: readonly Action[];
}

/** The view that the decisions are based on, and the keys that they write. */
export interface DecisionContext {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  /** Limits the conditions of a decision. */
  readonly store?: KeyValue;
}

/**
 * Converts the part of a plan that can be written now to one decision per unit. Each is guarded by
 * the revisions of the unit, its desired state, its machine and that machine's overrides. Other
 * units' placements need no guard: only plans assign them, and an outdated plan is refused (see
 * `Engine`).
 *
 * A unit that is still loaded on some machine is deferred, because it must stop before it moves.
 * Units that must run with it are deferred too; others are not.
 */
export function decisions(actions: readonly Action[], context: DecisionContext): Decision[] {
  const { view, keys, store } = context;
  const guardsMax = store === undefined ? GUARDS_MAX : guardedLimits(txnOpsMax(store)).guards;
  const decided = new Map<string, Decision>();
  const later = new Set<string>();
  const guardsOf = machineGuards(context);
  for (const action of actions) {
    const { type, unit, machine, reason, after = [] } = action;
    if (isFrozen(action, view) || wouldLoseResult(action, view)) {
      later.add(unit);
      continue;
    }
    if (type === "unschedule") {
      decided.set(unit, unschedule(action, context));
      continue;
    }
    const leaders = after.flatMap((leader) => decided.get(leader) ?? []);
    // A unit that must run with others is placed only if their conditions succeed too.
    const compare = new Set([
      noneUnder(keys.states(unit)),
      unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? -1),
      unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0),
      ...guardsOf(machine),
      ...leaders.flatMap((leader) => leader.compare),
    ]);
    const waits = view.states.has(unit) || after.some((leader) => later.has(leader));
    // With too many conditions, it is placed by the next plan, once its leaders are placed.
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

/** Whether an action is left to a later plan, whatever the other actions are. */
export function isDeferred(action: Action, view: ClusterView): boolean {
  const isStillLoaded = action.type === "schedule" && view.states.has(action.unit);
  return isStillLoaded || isFrozen(action, view) || wouldLoseResult(action, view);
}

/** A job that has just ended stays until its result is recorded, or its next machine would repeat it. */
function wouldLoseResult({ type, unit }: Action, view: ClusterView): boolean {
  return type === "unschedule" && lacksResult(unit, view);
}

/** The plan was made without a record that this version cannot read, so this action may be wrong. */
function isFrozen({ unit, machine }: Action, view: ClusterView): boolean {
  if (view.canReadAll()) return false;
  if (unreadableOfUnit(view, unit) !== undefined) return true;
  const current = view.schedule.get(unit)?.value.machine;
  if (current === undefined) return unreadableOfMachine(view, machine) !== undefined;
  if ((view.desired.get(unit)?.value.state ?? "inactive") === "inactive") return false;
  if (unreadableOfMachine(view, current) !== undefined) return true;
  // The unit may be leaving only because a neighbour that it needs is missing from the plan.
  const names = view.unreadableRecords().map(({ name }) => name.split("/")[0] ?? "");
  return names.some((name) => view.states.get(name)?.has(current));
}

/**
 * Removes a placement if it is unchanged. Any node may do that without being the leader (see
 * `rebalance`).
 */
function unschedule(action: Action, { view, keys }: DecisionContext): Decision {
  const key = keys.schedule(action.unit);
  const known = view.schedule.get(action.unit)?.modRevision ?? 0;
  const departure = recordDeparture({ view, keys }, action, Date.now());
  const interruption = interruptRun({ view, keys }, action.unit, action.machine);
  return {
    actions: [action],
    compare: [unchanged(key, known), ...(interruption?.compare ?? [])],
    success: [deleteOp(key), ...departure, ...(interruption?.success ?? [])],
  };
}

/**
 * Returns the same objects for all units of a machine, so that co-located units compare them only
 * once.
 */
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
