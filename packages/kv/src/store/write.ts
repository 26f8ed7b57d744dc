import type {
  DeleteRangeRequest,
  DeleteRangeResult,
  PutRequest,
  PutResult,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResult,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { holds } from "./compare.js";
import { toKey, toRange } from "./key-range.js";
import type { Keyspace } from "./keyspace.js";
import { evaluateRange, readRevision } from "./range/range.js";
import { NO_ROW } from "./versions/version-table.js";

/**
 * Writes run in two phases. A `check…` function throws KvError and changes nothing. The `apply…`
 * function that follows cannot fail. The caller commits.
 */

/** Throws `lease-not-found`, or `key-not-found` if asked to keep a missing key's value or lease. */
export function checkPutAgainst(keyspace: Keyspace, request: PutRequest): void {
  const lease = request.lease ?? 0n;
  if (lease !== 0n && !keyspace.leases.has(lease)) throw new KvError("lease-not-found");
  if (!request.ignoreValue && !request.ignoreLease) return;
  if (keyspace.newest(toKey(request.key)) === NO_ROW) throw new KvError("key-not-found");
}

export function applyPut(keyspace: Keyspace, request: PutRequest): PutResult {
  const { table } = keyspace;
  const key = toKey(request.key);
  const needsPrevious = request.prevKv || request.ignoreValue || request.ignoreLease;
  const previous = needsPrevious ? keyspace.newest(key) : NO_ROW;
  const prevKv = request.prevKv && previous !== NO_ROW ? table.pair(previous) : null;
  // The key may be missing if this transaction deleted it (etcd panics). Then nothing is kept.
  const isKept = previous !== NO_ROW;
  const value = request.ignoreValue && isKept ? table.value(previous) : request.value;
  const lease = request.ignoreLease && isKept ? table.lease(previous) : (request.lease ?? 0n);
  keyspace.put(key, request.key, value, lease);
  return { prevKv };
}

export function applyDelete(keyspace: Keyspace, request: DeleteRangeRequest): DeleteRangeResult {
  const { key, rangeEnd } = request;
  const prevKvs = request.prevKv ? evaluateRange(keyspace, request).kvs : [];
  return { deleted: keyspace.removeAll(toRange(key, rangeEnd)), prevKvs };
}

/** A transaction whose conditions have been decided: only what will run. */
export interface Decided {
  readonly succeeded: boolean;
  readonly ops: readonly DecidedOp[];
}

type DecidedOp = Exclude<RequestOp, { type: "txn" }> | { type: "txn"; decided: Decided };

/** Decides all conditions, nested ones too, by the state before the transaction, as etcd does. */
export function decide(keyspace: Keyspace, request: TxnRequest): Decided {
  const succeeded = request.compare.every((compare) => holds(keyspace, compare));
  const ops = (succeeded ? request.success : request.failure).map((op): DecidedOp => {
    return op.type === "txn" ? { type: "txn", decided: decide(keyspace, op.request) } : op;
  });
  return { succeeded, ops };
}

/** Checks everything that could fail in the chosen branch. As in etcd, puts are checked first. */
export function checkDecided(keyspace: Keyspace, decided: Decided): void {
  for (const put of decidedPuts(decided)) checkPutAgainst(keyspace, put);
  checkRanges(keyspace, decided);
}

function checkRanges(keyspace: Keyspace, { ops }: Decided): void {
  for (const op of ops) {
    if (op.type === "range") checkRevision(keyspace, op.request.revision ?? 0);
    else if (op.type === "txn") checkRanges(keyspace, op.decided);
  }
}

/** The puts that will run. */
export function decidedPuts({ ops }: Decided): PutRequest[] {
  return ops.flatMap((op) => {
    if (op.type === "txn") return decidedPuts(op.decided);
    return op.type === "put" ? [op.request] : [];
  });
}

/** In transactions, unlike elsewhere, etcd treats a negative revision as compacted. */
function checkRevision(keyspace: Keyspace, revision: number): void {
  const first = keyspace.compactRevision || -1;
  if (revision < 0 && revision < first) throw new KvError("compacted");
  readRevision(keyspace, revision);
}

/** Runs the branch; a range sees what came before it in the transaction. */
export function applyDecided(keyspace: Keyspace, { succeeded, ops }: Decided): TxnResult {
  return { succeeded, responses: ops.map((op) => applyOp(keyspace, op)) };
}

function applyOp(keyspace: Keyspace, op: DecidedOp): ResponseOp {
  switch (op.type) {
    case "range":
      keyspace.ranges++;
      return { type: "range", result: evaluateRange(keyspace, op.request) };
    case "put":
      return { type: "put", result: applyPut(keyspace, op.request) };
    case "delete":
      return { type: "delete", result: applyDelete(keyspace, op.request) };
    case "txn":
      return { type: "txn", result: applyDecided(keyspace, op.decided) };
  }
}
