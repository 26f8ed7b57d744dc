import type { Compare, RequestOp, ResponseOp, TxnResult } from "@flotilla/kv";
import { REQUEST_BYTES } from "../store/node-store.js";
import { TXN_OPS_MAX } from "../store/txn-limit.js";

/** How many transactions lie side by side in one, and in how many levels. */
const WIDTH = 30;
const LEVELS = 3;

/** Conditions of one write: what the levels around it leave, and a few for the whole. */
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

/** What a condition, an operation or a transaction takes beside keys and values at most, bytes. */
const WRAPPING_BYTES = 24;

/** Operations that take place if what they were decided on still stands. */
export interface GuardedWrite {
  /** At most {@link GUARDS_MAX}. */
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/**
 * The operations of one transaction that makes all these writes, each under its own conditions: one that a
 * change has overtaken is left out, and keeps none of the others. Conditions are those of the moment before
 * the transaction, also where an earlier write changes what a later one asks for.
 *
 * etcd counts operations along each way into nested transactions, not all together: so thousands fit.
 */
export function nested(writes: readonly GuardedWrite[]): RequestOp[] {
  let ops = writes.map(({ compare, success }) => txnOp(compare, success));
  while (ops.length > WIDTH) ops = chunks(ops, WIDTH).map((group) => txnOp([], group));
  return ops;
}

/** Which of `count` writes took place, from the result of a transaction with what `nested` made of them. */
export function outcomes(count: number, { responses }: Pick<TxnResult, "responses">): boolean[] {
  let results = nestedResults(responses);
  while (results.length < count) results = results.flatMap((one) => nestedResults(one.responses));
  return results.map(({ succeeded }) => succeeded);
}

/** The writes of as few transactions as take them all, in order; none has more than `bytesMax`. */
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
      bytes = 1024; // What the transaction has for itself.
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

/** Rather too many than too few. */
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
