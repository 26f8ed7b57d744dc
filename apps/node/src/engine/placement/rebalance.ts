import type { KeyValue } from "@flotilla/kv";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { nested, outcomes, transactions } from "../../state/writes/guarded-writes.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { type DecisionContext, decisions } from "./decisions.js";

/** A unit that leaves one machine for another. */
export interface Move {
  readonly unit: string;
  readonly from: string;
  readonly to: string;
}

/**
 * Unschedules up to `atMost` running units, so that the engine spreads (or packs) the cluster when
 * it places them again. Any node may do this, because a placement is removed only if it is
 * unchanged. Only the leader assigns placements.
 */
export async function rebalance(
  atMost: number,
  context: DecisionContext & {
    readonly store: KeyValue;
    readonly planner: ClusterPlanner;
  },
): Promise<Move[]> {
  const { store, planner, view } = context;
  const actions = planner.current().rebalance(atMost);
  const to = new Map(
    actions.flatMap(({ type, unit, machine }) => (type === "schedule" ? [[unit, machine]] : [])),
  );
  const leaving = actions.filter(({ type }) => type === "unschedule");
  const decided = decisions(leaving, context);
  const written: boolean[] = [];
  for (const part of transactions(decided, undefined, txnOpsMax(store))) {
    const result = await store.txn({ compare: [], success: nested(part) });
    const ofPart = outcomes(part.length, result);
    written.push(...ofPart);
    // The view may never see the revision of a transaction that wrote nothing.
    if (ofPart.includes(true)) await view.reaches(result.revision);
  }
  return leaving
    .filter((_, i) => written[i])
    .map(({ unit, machine }) => ({ unit, from: machine, to: to.get(unit) ?? "" }));
}
