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

/** A key or value. Strings are encoded as UTF-8. */
export type BytesLike = Bytes | string;

/**
 * Options of every call. Aborting `signal` rejects with `cancelled`; a write may still take effect.
 */
export interface CallOptions {
  readonly signal?: AbortSignal;
}

/** Selects one key, a prefix or a half-open range. */
export interface KeySelector {
  readonly prefix?: boolean;
  readonly rangeEnd?: BytesLike;
}

/** Selects the keys, revision and order of a read. See {@link RangeRequest}. */
export interface RangeOptions
  extends CallOptions,
    KeySelector,
    Omit<RangeRequest, "key" | "rangeEnd"> {}

/** Options of {@link KeyValue.put}. */
export interface PutOptions extends CallOptions {
  /** Attaches the key to this lease. If omitted, the key is detached from its current lease. */
  readonly lease?: LeaseId;
  /** Keeps the key's current lease. Rejects with `key-not-found` if the key does not exist. */
  readonly ignoreLease?: boolean;
  readonly prevKv?: boolean;
}

/** Options of {@link KeyValue.leaseGrant}. By default the store chooses the lease ID. */
export interface LeaseGrantOptions extends CallOptions {
  readonly id?: LeaseId;
  /**
   * Uses the TTL with millisecond precision (`0.25` is 250 ms; the minimum is 50 ms). This is an
   * extension. If the store grants a different TTL, as etcd does, the lease is revoked and the call
   * rejects with `not-capable`.
   */
  readonly exact?: boolean;
}

/** Options of {@link KeyValue.watch}. */
export interface WatchOptions extends CallOptions, KeySelector {
  /**
   * First revision to deliver. By default, the watch starts when the store creates it, which is
   * slightly after the call. To miss nothing after a read, pass its `revision + 1`.
   */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  /** Requests empty batches that report the current revision while there are no events. */
  readonly progressNotify?: boolean;
  readonly filters?: readonly ("no-put" | "no-delete")[];
  /**
   * If false, the watch throws `compacted` after a reconnect, so that the caller lists the keys again. An etcd
   * that was restored from a snapshot keeps its cluster ID, and cannot be recognised once its revision has
   * caught up. True by default.
   */
  readonly resume?: boolean;
}

/** The events of one or more revisions, in order. A revision is never split across batches. */
export interface WatchBatch {
  /** All events up to this revision were delivered with this batch: resume from revision + 1. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** Like {@link TxnRequest}, but `failure` is optional. */
export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure?: readonly RequestOp[];
}

/**
 * The store interface, implemented by a member's `local` store and by the network client. Methods
 * reject with KvError. Writes are linearizable, and durable once they resolve. Reads are
 * linearizable unless `serializable` is set.
 */
export interface KeyValue {
  /** Aborts when the store or client is closed, so that background work can stop. */
  readonly closing?: AbortSignal;
  /** Reads the selected keys at `revision`. Rejects with `compacted` if it was compacted. */
  range(
    key: BytesLike,
    options?: RangeOptions,
  ): Promise<RangeResult & { readonly revision: number }>;
  /** Reads one key. Resolves to null if it does not exist. */
  get(key: BytesLike, options?: CallOptions): Promise<KeyValuePair | null>;
  /** Writes one key and resolves with the new revision. */
  put(
    key: BytesLike,
    value: BytesLike,
    options?: PutOptions,
  ): Promise<PutResult & { readonly revision: number }>;
  /** Deletes the selected keys. If there are none, `deleted` is 0 and the revision is unchanged. */
  delete(
    key: BytesLike,
    options?: CallOptions & KeySelector & { readonly prevKv?: boolean },
  ): Promise<DeleteRangeResult & { readonly revision: number }>;
  /** Runs a conditional, atomic transaction. The `recipes` entry point has a builder. */
  txn(
    transaction: Transaction,
    options?: CallOptions,
  ): Promise<TxnResult & { readonly revision: number }>;
  /**
   * Yields changes in order, without gaps or duplicates, and resumes after reconnects. Ends when
   * `signal` aborts. Throws KvError `compacted` if the revision to resume from is gone, including
   * after the store was reset or restored; list the keys again in that case.
   */
  watch(key: BytesLike, options?: WatchOptions): AsyncIterable<WatchBatch>;
  /**
   * Grants a lease and returns its actual TTL. The TTL in seconds is rounded up, and the store may
   * raise it (etcd's default minimum is 2 s), unless `exact` is set.
   */
  leaseGrant(
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ): Promise<{ readonly id: LeaseId; readonly ttl: number }>;
  /** Renews once; resolves to the remaining seconds, or rejects with `lease-not-found`. */
  leaseKeepAlive(
    id: LeaseId,
    options?: CallOptions & {
      /** Milliseconds until a remote client tries the next server; 400 by default. A long lease can afford more. */
      readonly attemptMs?: number | undefined;
      /** Replaces a remote client's deadline for all attempts, in milliseconds. */
      readonly timeoutMs?: number | undefined;
    },
  ): Promise<number>;
  /** Revokes a lease and deletes its keys. Rejects with `lease-not-found` if it does not exist. */
  leaseRevoke(id: LeaseId, options?: CallOptions): Promise<void>;
}
