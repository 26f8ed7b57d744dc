import { Buffer } from "node:buffer";
import type { Bytes, KeyValue, LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { Caller } from "../../auth/auth-guard.js";
import { waitForTurn } from "./turn.js";

/** Returns the store with a caller's permissions. */
export type StoreFor = (caller: Caller) => KeyValue;

/** TTL of the lease that is granted if the request has none, as in etcd. */
const OWN_LEASE_SECONDS = 60;

/** A place in the queue of a lock or an election. */
export interface QueueEntry {
  readonly key: Bytes;
  readonly lease: LeaseId;
  /** A fencing token, which increases with each holder. */
  readonly createRevision: number;
  /** Revision at which it was first in the queue. */
  readonly revision: number;
}

/**
 * Joins the queue `name` and waits to be first, like etcd's `concurrency` package. The queue is the
 * keys `name/lease` in creation order. A lease that already has an entry keeps it. If the wait
 * fails, the entry is deleted.
 */
export async function enterQueue(
  store: KeyValue,
  name: Bytes,
  entry: { readonly lease: LeaseId; readonly value: Bytes },
  signal: AbortSignal,
): Promise<QueueEntry> {
  const { value } = entry;
  const lease =
    entry.lease === 0n ? (await store.leaseGrant(OWN_LEASE_SECONDS, { signal })).id : entry.lease;
  const prefix = Buffer.concat([name, Buffer.from("/")]);
  const key = Buffer.concat([prefix, Buffer.from(BigInt.asUintN(64, lease).toString(16))]);
  const created = await store.txn(
    {
      compare: [{ key, result: "equal", target: "create", revision: 0 }],
      success: [{ type: "put", request: { key, value, lease } }],
      failure: [{ type: "range", request: { key } }],
    },
    { signal },
  );
  const createRevision = created.succeeded ? created.revision : await known(store, created, value);
  try {
    await waitForTurn(store, prefix, createRevision - 1, signal);
  } catch (error) {
    await store.delete(key).catch(() => {
      // The key is deleted when its lease ends.
    });
    throw error;
  }
  const { revision, kvs } = await store.range(key);
  if (kvs.length === 0) throw new KvError("session-expired");
  return { key, lease, createRevision, revision };
}

/** Updates the value of a lease's existing entry and returns its create revision. */
async function known(
  store: KeyValue,
  { responses }: Awaited<ReturnType<KeyValue["txn"]>>,
  value: Bytes,
): Promise<number> {
  const [response] = responses;
  const kv = response?.type === "range" ? response.result.kvs[0] : undefined;
  if (kv === undefined) throw new KvError("session-expired");
  const { key, createRevision, lease } = kv;
  if (Buffer.compare(kv.value, value) !== 0) {
    const put = { key: Uint8Array.from(key), value, lease };
    const { succeeded } = await store.txn({
      compare: [{ key: put.key, result: "equal", target: "create", revision: createRevision }],
      success: [{ type: "put", request: put }],
    });
    if (!succeeded) throw new KvError("session-expired");
  }
  return createRevision;
}
