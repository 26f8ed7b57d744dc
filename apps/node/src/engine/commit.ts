import type { Compare, KeyValue, RequestOp, TxnResult } from "@flotilla/kv";
import type { RegistryKeys } from "../state/keys.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { GuardedWrite } from "../state/writes/guarded-writes.js";
import { deleteOp, sameCreation, touchOp, unchanged } from "../state/writes/registry.js";

/** The parts of the daemon that {@link commit} uses. */
export interface CommitContext {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: Pick<ClusterView, "engine" | "reaches">;
}

/** One transaction of a controller. */
export interface ControllerWrite {
  /** Conditions on the records that the decision was based on. */
  readonly compare?: readonly Compare[];
  readonly success: readonly RequestOp[];
  /**
   * Also refuses this leader's own earlier writes that are still on their way, as a plan does. It is
   * for decisions that depend on too many records to compare, and adds one operation.
   */
  readonly isExclusive?: boolean;
}

/**
 * Writes a controller's decision, unless the term `leadership` has ended or a condition fails. It
 * resolves once the view shows the result, so the next decision is never based on older records.
 */
export async function commit(
  { store, keys, view }: CommitContext,
  leadership: number,
  { compare = [], success, isExclusive = false }: ControllerWrite,
): Promise<TxnResult & { readonly revision: number }> {
  const fence = [sameCreation(keys.engine, leadership)];
  if (isExclusive) fence.push(unchanged(keys.engine, view.engine?.modRevision ?? 0));
  const result = await store.txn({
    compare: [...fence, ...compare],
    success: isExclusive ? [...success, touchOp(keys.engine)] : success,
  });
  await view.reaches(result.revision);
  return result;
}

/** Returns the write that ends the term `leadership`. No plan or commit of that term succeeds after it. */
export function endTerm(keys: RegistryKeys, leadership: number): GuardedWrite {
  return { compare: [sameCreation(keys.engine, leadership)], success: [deleteOp(keys.engine)] };
}
