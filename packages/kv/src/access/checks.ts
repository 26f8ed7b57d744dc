import type {
  Bytes,
  DeleteRangeRequest,
  KeyValuePair,
  LeaseId,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { KV_ERRORS } from "@flotilla/kv-client/internal";
import { inRange, type Key, toKey, toRange } from "../store/key-range.js";
import type { WatchBatch } from "../watch/types.js";
import type { AccessFeature, AccessPolicy, Authorizer } from "./types.js";

/** Returns the keys attached to a lease, in any order. */
export type LeaseKeys = (id: LeaseId) => Iterable<Key>;

const EMPTY = new Uint8Array(0);

/** Returns etcd's `permission-denied` error, followed by the policy's reason. */
export function denied({ reason }: Pick<AccessPolicy, "reason">): KvError {
  return new KvError("permission-denied", `${KV_ERRORS["permission-denied"][1]}: ${reason}`);
}

/** Throws unless the policy allows the feature. An absent policy allows everything. */
export function requireFeature(policy: AccessPolicy | undefined, feature: AccessFeature): void {
  if (policy !== undefined && !policy.features.includes(feature)) throw denied(policy);
}

/** Whether a range contains a masked key. */
export function coversMasked({ masked }: AccessPolicy, key: Bytes, rangeEnd?: Bytes): boolean {
  const range = toRange(key, rangeEnd);
  return masked?.some((each) => inRange(range, each)) ?? false;
}

/** Checks a read whose results will be masked. */
export function allowRange(policy: AccessPolicy, request: RangeRequest): void {
  const { key, rangeEnd, sortTarget } = request;
  // The order of values would reveal a masked one.
  if (sortTarget === "value") allowUnmasked(policy, key, rangeEnd);
  else if (!policy.mayRead(toRange(key, rangeEnd))) throw denied(policy);
}

/** Checks a read whose results will not be masked. */
export function allowUnmasked(policy: AccessPolicy, key: Bytes, rangeEnd?: Bytes): void {
  if (!policy.mayRead(toRange(key, rangeEnd)) || coversMasked(policy, key, rangeEnd)) {
    throw denied(policy);
  }
}

/** Checks a put, the previous value that it returns and the lease that it attaches to. */
export function allowPut(policy: AccessPolicy, request: PutRequest, leaseKeys: LeaseKeys): void {
  const { key, value, prevKv, lease = 0n } = request;
  if (!policy.mayPut(toKey(key), value)) throw denied(policy);
  if (prevKv === true) allowUnmasked(policy, key);
  if (lease === 0n) return;
  // One key shows whose lease it is. Checking all would make filling a lease quadratic.
  const [first] = leaseKeys(lease);
  if (first !== undefined && !ownsKeys(policy, [first])) throw denied(policy);
}

/** Checks a delete and the previous values that it returns. */
export function allowDelete(policy: AccessPolicy, request: DeleteRangeRequest): void {
  const { key, rangeEnd, prevKv } = request;
  if (!policy.mayDelete(toRange(key, rangeEnd))) throw denied(policy);
  if (prevKv === true) allowUnmasked(policy, key, rangeEnd);
}

/** Checks every comparison and operation of a transaction, in both branches and at any depth. */
export function allowTxn(policy: AccessPolicy, request: TxnRequest, leaseKeys: LeaseKeys): void {
  for (const { key, rangeEnd, target } of request.compare) {
    if (target !== "value" && policy.mayCompareRevisions?.(toRange(key, rangeEnd))) continue;
    allowUnmasked(policy, key, rangeEnd);
  }
  for (const op of [...request.success, ...request.failure]) {
    if (op.type === "range") allowUnmasked(policy, op.request.key, op.request.rangeEnd);
    else if (op.type === "put") allowPut(policy, op.request, leaseKeys);
    else if (op.type === "delete") allowDelete(policy, op.request);
    else allowTxn(policy, op.request, leaseKeys);
  }
}

/** Throws if the authorizer refuses a deletion in this operation, at any depth. */
export function allowDeletions(authorizer: Authorizer, op: RequestOp): void {
  if (op.type === "delete") {
    const reason = authorizer.refuseDelete?.(toRange(op.request.key, op.request.rangeEnd));
    if (reason !== undefined) throw denied({ reason });
  } else if (op.type === "txn") {
    const { success, failure } = op.request;
    for (const inner of [...success, ...failure]) allowDeletions(authorizer, inner);
  }
}

/** Whether the policy may delete all of these keys. */
export function ownsKeys(policy: AccessPolicy, keys: Iterable<Key>): boolean {
  for (const key of keys) if (!policy.mayDelete({ from: key, to: `${key}\0` })) return false;
  return true;
}

/** Returns the pair, with an empty value if its key is masked. */
export function maskPair({ masked }: AccessPolicy, kv: KeyValuePair): KeyValuePair {
  if (masked?.includes(toKey(kv.key)) !== true) return kv;
  const { key, createRevision, modRevision, version, lease } = kv;
  return { key, value: EMPTY, createRevision, modRevision, version, lease };
}

/** Masks a batch. Returns the same object if nothing is masked, because watchers share its encoding. */
export function maskBatch(policy: AccessPolicy, batch: WatchBatch): WatchBatch {
  if (batch.events.every(({ kv }) => maskPair(policy, kv) === kv)) return batch;
  const events = batch.events.map(({ type, kv, prevKv }) => ({
    type,
    kv: maskPair(policy, kv),
    prevKv: prevKv && maskPair(policy, prevKv),
  }));
  return { revision: batch.revision, events };
}
