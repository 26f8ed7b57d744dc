import type { KeyValue, RequestOp } from "@flotilla/kv";
import type { RefusedWrites } from "./refused-writes.js";

/** Stands for the key of a write that has none. */
export const LEASE_KEY = "a lease";

/** Returns a store with some methods replaced. */
export function overriding(store: KeyValue, methods: Partial<KeyValue>): KeyValue {
  return {
    ...(store.closing && { closing: store.closing }),
    range: (...args) => store.range(...args),
    get: (...args) => store.get(...args),
    put: (...args) => store.put(...args),
    delete: (...args) => store.delete(...args),
    txn: (...args) => store.txn(...args),
    watch: (...args) => store.watch(...args),
    leaseGrant: (...args) => store.leaseGrant(...args),
    leaseKeepAlive: (...args) => store.leaseKeepAlive(...args),
    leaseRevoke: (...args) => store.leaseRevoke(...args),
    ...methods,
  };
}

/** Returns a store that reports the outcome of its writes to `refused`. */
export function observed(store: KeyValue, refused: RefusedWrites): KeyValue {
  return overriding(store, {
    put: (key, ...rest) => refused.observe(() => text(key), store.put(key, ...rest)),
    txn: (request, options) =>
      refused.observe(() => firstKey(request.success), store.txn(request, options)),
    leaseGrant: (...args) => refused.observe(() => LEASE_KEY, store.leaseGrant(...args)),
  });
}

function firstKey([op]: readonly RequestOp[]): string {
  if (op === undefined) return "";
  return op.type === "txn" ? firstKey(op.request.success) : text(op.request.key);
}

function text(key: string | Uint8Array): string {
  return typeof key === "string" ? key : Buffer.from(key).toString("utf8");
}
