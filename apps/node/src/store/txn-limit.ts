import { type KeyValue, KvError, type RequestOp } from "@flotilla/kv";
import { overriding } from "./observed-store.js";

/** The default of etcd's --max-txn-ops. A higher limit is not used. */
export const TXN_OPS_MAX = 128;
/** The lowest --max-txn-ops with which every part of flotillad works. */
export const TXN_OPS_MIN = 16;

const limits = new WeakMap<KeyValue, TxnLimit>();

/** Returns how many operations, and how many conditions, a store accepts in one transaction. */
export function txnOpsMax(store: KeyValue): number {
  return limits.get(store)?.opsMax ?? TXN_OPS_MAX;
}

/** Gives a wrapper of a store the limit of that store. */
export function withLimitOf(store: KeyValue, wrapper: KeyValue): KeyValue {
  const limit = limits.get(store);
  if (limit !== undefined) limits.set(wrapper, limit);
  return wrapper;
}

/** Returns how many deletions may accompany a few other operations in one transaction. */
export function deletionsMax(store: KeyValue): number {
  return Math.max(0, Math.min(100, txnOpsMax(store) - 4));
}

/** Measures the --max-txn-ops of an etcd, which no API reports. */
export class TxnLimit {
  opsMax: number = TXN_OPS_MAX;
  /** Measures again when a transaction is too large, so that the caller's next attempt fits. */
  readonly store: KeyValue;
  readonly #inner: KeyValue;
  readonly #key: Uint8Array;

  /** `key` is any key that this machine may read. */
  constructor(store: KeyValue, key: string) {
    this.#inner = store;
    this.#key = Buffer.from(key);
    this.store = overriding(store, {
      txn: (request, options) =>
        store.txn(request, options).catch(async (error: unknown) => {
          if (isTooManyOps(error)) await this.measure().catch(() => undefined);
          throw error;
        }),
    });
    limits.set(this.store, this);
  }

  /** Finds the limit with read-only transactions: one if it is the default, otherwise eight. */
  async measure(signal?: AbortSignal): Promise<void> {
    let [low, high] = [1, TXN_OPS_MAX];
    for (let count = high; low < high; count = Math.ceil((low + high) / 2)) {
      if (await this.#accepts(count, signal)) low = count;
      else high = count - 1;
    }
    this.opsMax = low;
  }

  async #accepts(count: number, signal: AbortSignal | undefined): Promise<boolean> {
    const read: RequestOp = { type: "range", request: { key: this.#key, countOnly: true } };
    try {
      const success = Array.from({ length: count }, () => read);
      await this.#inner.txn({ compare: [], success }, signal && { signal });
      return true;
    } catch (error) {
      if (isTooManyOps(error)) return false;
      throw error;
    }
  }
}

function isTooManyOps(error: unknown): boolean {
  return KvError.is(error) && error.code === "too-many-ops";
}
