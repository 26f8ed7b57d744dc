import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { PlainCommand } from "@flotilla/kv-client/internal";
import { DEPTH_MAX } from "@flotilla/kv-client/internal";
import { isSingle, type Key, type KeyRange, toKey, toRange } from "./key-range.js";
import { RangeSet } from "./range-set.js";

/**
 * Request validation that does not depend on the store's contents. Servers call these functions
 * before reading or proposing, and `MvccStore` calls them again for log entries. All throw KvError.
 */

/** Throws `empty-key`. */
export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw new KvError("empty-key");
}

/** Throws `empty-key`, `value-provided` or `lease-provided`. */
export function checkPut(request: PutRequest): void {
  if (request.key.length === 0) throw new KvError("empty-key");
  if (request.ignoreValue && request.value.length > 0) throw new KvError("value-provided");
  if (request.ignoreLease && (request.lease ?? 0n) !== 0n) throw new KvError("lease-provided");
}

/** Throws `empty-key`. */
export function checkDelete(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw new KvError("empty-key");
}

/**
 * Throws `too-many-ops` if the longest of compare, success and failure exceeds `maxOps` (nested
 * transactions get the remainder), or if the nesting is too deep to decode from the log. Throws
 * `duplicate-key` if a key would be put twice, or put and deleted. Also validates each operation.
 */
export function checkTxn(request: TxnRequest, maxOps: number): void {
  checkOps(request, maxOps, 0);
  checkOverlaps(request.success);
  checkOverlaps(request.failure);
}

/** Validates a command according to its type. */
export function checkCommand(command: PlainCommand, maxOps: number): void {
  if (command.type === "put") checkPut(command.request);
  else if (command.type === "delete") checkDelete(command.request);
  else if (command.type === "txn") checkTxn(command.request, maxOps);
}

/** `depth` counts nested messages like the codec: one for an operation, one for its request. */
function checkOps(request: TxnRequest, maxOps: number, depth: number): void {
  const { compare, success, failure } = request;
  const ops = Math.max(compare.length, success.length, failure.length);
  if (ops > maxOps || (ops > 0 && depth >= DEPTH_MAX)) throw new KvError("too-many-ops");
  for (const { key } of compare) if (key.length === 0) throw new KvError("empty-key");
  for (const op of success) checkOp(op, maxOps - ops, depth + 2);
  for (const op of failure) checkOp(op, maxOps - ops, depth + 2);
}

function checkOp(op: RequestOp, maxOps: number, depth: number): void {
  if (op.type === "put") checkPut(op.request);
  else if (op.type === "range") checkRange(op.request);
  else if (op.type === "delete") checkDelete(op.request);
  else checkOps(op.request, maxOps, depth);
}

interface Touched {
  readonly puts: Set<Key>;
  readonly deletes: RangeSet;
}

/**
 * etcd's order: deletes of this level, then nested transactions one after the other, then puts of this
 * level. The two branches of a nested transaction may overlap, for only one of them runs. A
 * key put by one nested transaction and deleted by a later one passes, as it does in etcd.
 */
function checkOverlaps(ops: readonly RequestOp[]): Touched {
  const puts = new Set<Key>();
  const deletes = new RangeSet();
  for (const op of ops) {
    if (op.type === "delete") deletes.add(conflictRange(op.request));
  }
  for (const op of ops) {
    if (op.type === "txn") checkNested(op.request, puts, deletes);
  }
  for (const op of ops) {
    if (op.type === "put") addPut(toKey(op.request.key), puts, deletes);
  }
  return { puts, deletes };
}

/**
 * Returns the range in which a delete conflicts with puts. etcd takes a range end of one zero byte
 * literally here, so an open-ended delete conflicts with nothing. Clients may rely on that.
 */
function conflictRange({ key, rangeEnd }: DeleteRangeRequest): KeyRange {
  if (rangeEnd === undefined || isSingle(rangeEnd)) return toRange(key, undefined);
  return { from: toKey(key), to: toKey(rangeEnd) };
}

function checkNested(request: TxnRequest, puts: Set<Key>, deletes: RangeSet): void {
  const success = checkOverlaps(request.success);
  const failure = checkOverlaps(request.failure);
  for (const key of success.puts) addPut(key, puts, deletes);
  for (const key of failure.puts) {
    if (!success.puts.has(key)) addPut(key, puts, deletes);
    else if (deletes.has(key)) throw new KvError("duplicate-key");
  }
  deletes.addAll(success.deletes);
  deletes.addAll(failure.deletes);
}

function addPut(key: Key, puts: Set<Key>, deletes: RangeSet): void {
  if (puts.has(key) || deletes.has(key)) throw new KvError("duplicate-key");
  puts.add(key);
}
