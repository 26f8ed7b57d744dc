import type {
  Bytes,
  Compare,
  DeleteRangeResult,
  KeyValuePair,
  LeaseId,
  PutResult,
  RangeRequest,
  RangeResult,
  RequestOp,
  TxnResult,
  WatchEvent,
} from "../api/types.js";

/** A key or value: a string stands for its UTF-8 bytes. */
export type BytesLike = Bytes | string;

/** Of every call: `signal` gives it up, which rejects with `cancelled`. A write may have been done all the same. */
export interface CallOptions {
  readonly signal?: AbortSignal;
}

/** Which keys: one, those with a prefix, or a half-open interval. */
export interface KeySelector {
  readonly prefix?: boolean;
  readonly rangeEnd?: BytesLike;
}

/** Which keys, of which revision, and in which order: see {@link RangeRequest}. */
export interface RangeOptions
  extends CallOptions,
    KeySelector,
    Omit<RangeRequest, "key" | "rangeEnd"> {}

/** What a written key hangs on, and whether to tell what it was. */
export interface PutOptions extends CallOptions {
  /** The key ends with it. Without one a key is taken off the lease that it was on. */
  readonly lease?: LeaseId;
  /** Leaves the key on its lease; `key-not-found` where there is no such key. */
  readonly ignoreLease?: boolean;
  readonly prevKv?: boolean;
}

/** Which ID a lease gets, one that is free by default, and how exact its time is. */
export interface LeaseGrantOptions extends CallOptions {
  readonly id?: LeaseId;
  /**
   * The TTL is meant to the millisecond, from 50 ms on (`0.25` is 250 ms): an extension of this store.
   * Rejects with `not-capable` on one that grants another, such as etcd; the lease is revoked then.
   */
  readonly exact?: boolean;
}

/** Which changes a watch tells, and from when on. */
export interface WatchOptions extends CallOptions, KeySelector {
  /**
   * First revision to see; by default the next after the store has created the watch, which over the network is
   * a moment later. To miss nothing begin after what was read: `startRevision: revision + 1`.
   */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  /** Ask for empty batches that tell the newest revision when nothing happens. */
  readonly progressNotify?: boolean;
  readonly filters?: readonly ("no-put" | "no-delete")[];
  /**
   * If false, the watch throws `compacted` after a reconnect, so that the caller lists the keys again. An etcd
   * that was restored from a snapshot keeps its cluster ID, and cannot be recognised once its revision has
   * caught up. True by default.
   */
  readonly resume?: boolean;
}

/** Everything of one or more whole revisions, in order; no revision is split over two batches. */
export interface WatchBatch {
  /** All events up to this revision were delivered with this batch: resume from revision + 1. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** As {@link TxnRequest}; without `failure` nothing is done where a condition does not hold. */
export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure?: readonly RequestOp[];
}

/**
 * The store as its users see it, in this process or over the network: both the embedded member's
 * `local` store and `kv/client` fulfil it, against our servers and etcd's alike. Every method
 * rejects with KvError. Writes are linearizable and durable once they resolve; reads are
 * linearizable unless `serializable` is asked for.
 */
export interface KeyValue {
  /** Aborts once this is closed, where it can be: nothing that was begun with it keeps a process alive then. */
  readonly closing?: AbortSignal;
  /** The keys that are selected, as of `revision`; `compacted` where that one is gone. */
  range(
    key: BytesLike,
    options?: RangeOptions,
  ): Promise<RangeResult & { readonly revision: number }>;
  /** The one key, or null. */
  get(key: BytesLike, options?: CallOptions): Promise<KeyValuePair | null>;
  /** Writes one key; resolves with the revision that it made. */
  put(
    key: BytesLike,
    value: BytesLike,
    options?: PutOptions,
  ): Promise<PutResult & { readonly revision: number }>;
  /** Deletes the keys that are selected; where there are none, `deleted` is 0 and no revision is made. */
  delete(
    key: BytesLike,
    options?: CallOptions & KeySelector & { readonly prevKv?: boolean },
  ): Promise<DeleteRangeResult & { readonly revision: number }>;
  /** Several operations at one revision, or none, as conditions have it: `recipes` has a builder for it. */
  txn(
    transaction: Transaction,
    options?: CallOptions,
  ): Promise<TxnResult & { readonly revision: number }>;
  /**
   * Ordered, without gaps or doubles; survives reconnects by resuming after the last batch. Ends
   * when `signal` aborts; throws KvError `compacted` when the revision to resume from is gone, be it that the
   * store has begun anew with nothing or from a snapshot: list again then.
   */
  watch(key: BytesLike, options?: WatchOptions): AsyncIterable<WatchBatch>;
  /**
   * TTL in seconds, to the next whole one; a store may raise it (etcd's minimum is 2 s with default
   * timings) and tells what it granted. With `exact` it is neither rounded nor raised.
   */
  leaseGrant(
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ): Promise<{ readonly id: LeaseId; readonly ttl: number }>;
  /** Renews once; resolves to the remaining seconds, or rejects with `lease-not-found`. */
  leaseKeepAlive(id: LeaseId, options?: CallOptions): Promise<number>;
  /** Ends a lease, and deletes all keys on it; `lease-not-found` where it is gone. */
  leaseRevoke(id: LeaseId, options?: CallOptions): Promise<void>;
}
