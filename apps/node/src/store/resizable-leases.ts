import {
  type Compare,
  type KeyValue,
  KvError,
  type RequestOp,
  type StoreMember,
} from "@flotilla/kv";
import { ClusterCalm } from "./cluster-calm.js";
import { overriding } from "./observed-store.js";
import { type Grant, type LeaseBackend, ResizableLease } from "./resizable-lease.js";
import { TXN_OPS_MAX } from "./txn-limit.js";

/** Options of {@link ResizableLeases}. */
export interface ResizableLeasesOptions {
  readonly store: KeyValue;
  /** Lists a lease's keys. Without it, no TTL can change. */
  readonly inspector?: Pick<StoreMember, "leaseTimeToLive"> | undefined;
  /** Returns the store's limit of operations in a transaction. */
  readonly opsMax?: () => number;
  readonly now?: () => number;
}

/** Grants leases whose TTL can change, and hides such changes from the writers of their keys. */
export class ResizableLeases {
  /** All writes with the ID of a {@link ResizableLease} must use this store. */
  readonly store: KeyValue;
  /** Says when a lease may shrink. It learns the delay of each write to {@link store}, and of each grant. */
  readonly calm: ClusterCalm;
  readonly #options: ResizableLeasesOptions;
  readonly #backend: LeaseBackend;
  readonly #leases = new Map<bigint | undefined, ResizableLease>();
  /** Aliases are negative, so none is the ID of a lease that the store has chosen. */
  #lastAlias = 0n;

  constructor(options: ResizableLeasesOptions) {
    const { store, now = () => performance.now() } = options;
    this.#options = options;
    this.calm = new ClusterCalm(now);
    this.store = overriding(store, {
      put: (...args) => this.#timed(this.#put(...args)),
      txn: (...args) => this.#timed(this.#txn(...args)),
    });
    this.#backend = {
      store,
      now,
      grant: (ttlSeconds, signal) => this.#grant(ttlSeconds, signal),
      moveKeys: (from, to, signal) => this.#moveKeys(from, to, signal),
      alias: (lease) => {
        this.#leases.set(--this.#lastAlias, lease);
        return this.#lastAlias;
      },
      forget: (id) => this.#leases.delete(id),
    };
  }

  /** Grants a lease. The caller must revoke or abandon it in the end. */
  async grant(ttlSeconds: number, signal: AbortSignal): Promise<ResizableLease> {
    const lease = new ResizableLease(this.#backend, await this.#grant(ttlSeconds, signal));
    this.#leases.set(lease.id, lease);
    return lease;
  }

  async #grant(ttlSeconds: number, signal: AbortSignal): Promise<Grant> {
    const sent = this.#backend.now();
    const { id } = await this.#timed(this.#options.store.leaseGrant(ttlSeconds, { signal }));
    return { id, ttlSeconds, expiresAt: sent + ttlSeconds * 1_000 };
  }

  #timed<T>(write: Promise<T>): Promise<T> {
    const end = this.calm.beginWrite();
    write.then(end, end);
    return write;
  }

  #put(...[key, value, options]: Parameters<KeyValue["put"]>): ReturnType<KeyValue["put"]> {
    const lease = this.#leases.get(options?.lease);
    const translated = lease ? { ...options, lease: lease.storeId } : options;
    const write = this.#options.store.put(key, value, translated);
    lease?.track(write);
    return write;
  }

  #txn(...[request, options]: Parameters<KeyValue["txn"]>): ReturnType<KeyValue["txn"]> {
    const used = new Set<ResizableLease>();
    const translate = (op: RequestOp): RequestOp => {
      if (op.type === "txn") return { type: "txn", request: translateAll(op.request) };
      if (op.type !== "put") return op;

      const lease = this.#leases.get(op.request.lease);
      if (lease === undefined) return op;
      used.add(lease);
      return { type: "put", request: { ...op.request, lease: lease.storeId } };
    };
    const translateAll = ({ compare, success, failure = [] }: typeof request) => ({
      compare,
      success: success.map(translate),
      failure: failure.map(translate),
    });

    const write = this.#options.store.txn(translateAll(request), options);
    for (const lease of used) lease.track(write);
    return write;
  }

  /** Each conflict means that a key has left the old lease, so the loop ends. */
  async #moveKeys(from: bigint, to: bigint, signal: AbortSignal): Promise<void> {
    const { inspector, opsMax } = this.#options;
    if (inspector === undefined) throw new Error("this store cannot list the keys of a lease");
    // Each key has two conditions.
    const batchSize = Math.max(1, Math.floor((opsMax?.() ?? TXN_OPS_MAX) / 2));

    for (;;) {
      const { keys, ttl } = await inspector.leaseTimeToLive(from, { keys: true, signal });
      if (ttl < 0) throw new KvError("lease-not-found");
      if (keys.length === 0) return;

      for (let start = 0; start < keys.length; start += batchSize) {
        await this.#moveBatch(keys.slice(start, start + batchSize), from, to, signal);
      }
    }
  }

  /** The values are written again, because the store checks the value of each put by a worker. */
  async #moveBatch(
    keys: readonly Uint8Array[],
    from: bigint,
    to: bigint,
    signal: AbortSignal,
  ): Promise<void> {
    const { store } = this.#options;
    const reads = keys.map((key): RequestOp => ({ type: "range", request: { key } }));
    const { responses } = await store.txn({ compare: [], success: reads }, { signal });
    const pairs = responses
      .flatMap((response) => (response.type === "range" ? response.result.kvs : []))
      .filter(({ lease }) => lease === from);

    const compare = pairs.flatMap(({ key, value }): Compare[] => [
      { key, target: "lease", result: "equal", lease: from },
      { key, target: "value", result: "equal", value },
    ]);
    const success = pairs.map(
      ({ key, value }): RequestOp => ({ type: "put", request: { key, value, lease: to } }),
    );
    await store.txn({ compare, success }, { signal });
  }
}
