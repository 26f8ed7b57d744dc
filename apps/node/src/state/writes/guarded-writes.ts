import type { Compare, RequestOp, ResponseOp, TxnResult } from "@flotilla/kv";
import { REQUEST_BYTES } from "../../store/node-store.js";
import { TXN_OPS_MAX } from "../../store/txn-limit.js";

/** The fan-out and depth of nested transactions. */
const WIDTH = 30;
const LEVELS = 3;

/**
 * Maximum conditions per write: the budget that the enclosing levels leave, less a few for the
 * outer transaction.
 */
export const GUARDS_MAX = 32;

/**
 * Returns how many writes fit into one transaction, and how many conditions each may have. If the store has
 * a lower --max-txn-ops than the default, the writes are not nested further, and get half of the limit.
 */
export function guardedLimits(opsMax: number): {
  readonly writes: number;
  readonly guards: number;
} {
  if (opsMax >= TXN_OPS_MAX) return { writes: WIDTH ** LEVELS, guards: GUARDS_MAX };
  const half = Math.floor(opsMax / 2);
  return { writes: Math.max(1, Math.min(WIDTH, half - 1)), guards: Math.min(GUARDS_MAX, half) };
}

/** Maximum encoding overhead of a condition, operation or transaction, in bytes. */
const WRAPPING_BYTES = 24;

/** Operations that apply only if the records that they were based on are unchanged. */
export interface GuardedWrite {
  /** At most {@link GUARDS_MAX}. */
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/**
 * Builds one transaction's operations from these writes, each under its own conditions. A write
 * whose conditions fail is skipped without affecting the others. All conditions see the state
 * before the transaction, even if an earlier write changes a key that a later one compares.
 *
 * etcd limits the operations along each path of nested transactions, not their total, so thousands
 * fit.
 */
export function nested(writes: readonly GuardedWrite[]): RequestOp[] {
  let ops = writes.map(({ compare, success }) => txnOp(compare, success));
  while (ops.length > WIDTH) ops = chunks(ops, WIDTH).map((group) => txnOp([], group));
  return ops;
}

/**
 * Returns which of `count` writes were applied, given the result of a transaction built with
 * `nested`.
 */
export function outcomes(count: number, { responses }: Pick<TxnResult, "responses">): boolean[] {
  let results = nestedResults(responses);
  while (results.length < count) results = results.flatMap((one) => nestedResults(one.responses));
  return results.map(({ succeeded }) => succeeded);
}

/** Splits writes, in order, into as few transactions as possible, each of at most `bytesMax`. */
export function transactions<T extends GuardedWrite>(
  writes: readonly T[],
  bytesMax: number = REQUEST_BYTES,
  opsMax: number = TXN_OPS_MAX,
): T[][] {
  const writesMax = guardedLimits(opsMax).writes;
  const all: T[][] = [];
  let bytes = Infinity;
  for (const write of writes) {
    const size = bytesOf(write);
    if (bytes + size > bytesMax || all.at(-1)?.length === writesMax) {
      all.push([]);
      bytes = 1024; // The outer transaction's overhead.
    }
    all.at(-1)!.push(write);
    bytes += size;
  }
  return all;
}

function txnOp(compare: readonly Compare[], success: readonly RequestOp[]): RequestOp {
  return { type: "txn", request: { compare, success, failure: [] } };
}

function nestedResults(responses: readonly ResponseOp[]): TxnResult[] {
  return responses.flatMap((response) => (response.type === "txn" ? response.result : []));
}

function chunks<T>(all: readonly T[], size: number): T[][] {
  const count = Math.ceil(all.length / size);
  return Array.from({ length: count }, (_, i) => all.slice(i * size, (i + 1) * size));
}

/** Estimates a write's size, erring on the high side. */
function bytesOf({ compare, success }: GuardedWrite): number {
  let bytes = 2 * WRAPPING_BYTES;
  for (const { key, rangeEnd } of compare) {
    bytes += WRAPPING_BYTES + key.length + (rangeEnd?.length ?? 0);
  }
  for (const op of success) {
    if (op.type === "txn") bytes += bytesOf(op.request);
    else bytes += WRAPPING_BYTES + op.request.key.length;
    if (op.type === "put") bytes += op.request.value.length;
  }
  return bytes;
}
