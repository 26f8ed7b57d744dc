import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type {
  BytesLike,
  CallOptions,
  DeleteRangeResult,
  KeySelector,
  KeyValue,
  KeyValuePair,
  LeaseGrantOptions,
  LeaseId,
  PutOptions,
  PutResult,
  RangeOptions,
  RangeResult,
  Transaction,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import {
  CALL_OPTIONS,
  DELETE_OPTIONS,
  deleteRequest,
  LEASE_GRANT_OPTIONS,
  LEASE_KEEP_ALIVE_OPTIONS,
  leaseGrantRequest,
  PUT_OPTIONS,
  putRequest,
  RANGE_OPTIONS,
  rangeRequest,
  toInterval,
  txnRequest,
  WATCH_OPTIONS,
} from "@flotilla/kv-client/internal";
import { allowUnmasked } from "../../access/checks.js";
import type { Caller } from "../../auth/auth-guard.js";
import type { Backend } from "../../server/backend.js";
import type { KvService } from "../../server/services/kv-service.js";
import type { LeaseService } from "../../server/services/lease-service.js";
import { copyDelete, copyPut, copyRange, copyTxn } from "./copies.js";
import { LocalWatch } from "./local-watch.js";

type WithRevision<T> = T & { readonly revision: number };

/** Implements {@link KeyValue} by calling the member's services directly. */
export class LocalKeyValue implements KeyValue {
  readonly #backend: Backend;
  readonly #kv: KvService;
  readonly #lease: LeaseService;
  readonly #caller: Caller | undefined;

  /** Acts as `caller`, or with full access if omitted. Watches check only the caller's policy. */
  constructor(backend: Backend, kv: KvService, lease: LeaseService, caller?: Caller) {
    this.#backend = backend;
    this.#kv = kv;
    this.#lease = lease;
    this.#caller = caller;
  }

  async range(key: BytesLike, options?: RangeOptions): Promise<WithRevision<RangeResult>> {
    warnOfUnknownOptions("range", options, RANGE_OPTIONS);
    const { result, revision } = await cancellable(options, (signal) =>
      this.#kv.range(rangeRequest(key, options), { signal, caller: this.#caller }),
    );
    return { ...copyRange(result), revision };
  }

  async get(key: BytesLike, options?: CallOptions): Promise<KeyValuePair | null> {
    const { kvs } = await this.range(key, options);
    return kvs[0] ?? null;
  }

  async put(
    key: BytesLike,
    value: BytesLike,
    options?: PutOptions,
  ): Promise<WithRevision<PutResult>> {
    warnOfUnknownOptions("put", options, PUT_OPTIONS);
    const { result, revision } = await cancellable(options, (signal) =>
      this.#kv.put(putRequest(key, value, options), { signal, caller: this.#caller }),
    );
    return { ...copyPut(result), revision };
  }

  async delete(
    key: BytesLike,
    options?: CallOptions & KeySelector & { readonly prevKv?: boolean },
  ): Promise<WithRevision<DeleteRangeResult>> {
    warnOfUnknownOptions("delete", options, DELETE_OPTIONS);
    const { result, revision } = await cancellable(options, (signal) =>
      this.#kv.deleteRange(deleteRequest(key, options), { signal, caller: this.#caller }),
    );
    return { ...copyDelete(result), revision };
  }

  async txn(transaction: Transaction, options?: CallOptions): Promise<WithRevision<TxnResult>> {
    warnOfUnknownOptions("txn", options, CALL_OPTIONS);
    const { result, revision } = await cancellable(options, (signal) =>
      this.#kv.txn(txnRequest(transaction), { signal, caller: this.#caller }),
    );
    return { ...copyTxn(result), revision };
  }

  watch(key: BytesLike, options: WatchOptions = {}): AsyncIterable<WatchBatch> {
    warnOfUnknownOptions("watch", options, WATCH_OPTIONS);
    if (this.#caller?.policy !== undefined) {
      const interval = toInterval(key, options);
      allowUnmasked(this.#caller.policy, interval.key, interval.rangeEnd);
    }
    return {
      [Symbol.asyncIterator]: () => new LocalWatch(this.#backend.hub, key, options),
    };
  }

  async leaseGrant(
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ): Promise<{ readonly id: LeaseId; readonly ttl: number }> {
    warnOfUnknownOptions("leaseGrant", options, LEASE_GRANT_OPTIONS);
    const { id, ttl } = await cancellable(options, (signal) =>
      this.#lease.grant(leaseGrantRequest(ttlSeconds, options), { signal, caller: this.#caller }),
    );
    return { id, ttl };
  }

  async leaseKeepAlive(id: LeaseId, options?: CallOptions): Promise<number> {
    warnOfUnknownOptions("leaseKeepAlive", options, LEASE_KEEP_ALIVE_OPTIONS);
    return await cancellable(options, (signal) =>
      this.#lease.keepAlive(id, { signal, caller: this.#caller }),
    );
  }

  async leaseRevoke(id: LeaseId, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("leaseRevoke", options, CALL_OPTIONS);
    await cancellable(options, (signal) =>
      this.#lease.revoke(id, { signal, caller: this.#caller }),
    );
  }
}

/** An aborted call rejects with `cancelled`, whatever the reason of the signal. */
async function cancellable<T>(
  options: CallOptions | undefined,
  call: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  const signal = options?.signal;
  try {
    signal?.throwIfAborted();
    return await call(signal);
  } catch (error) {
    if (signal?.aborted !== true) throw error;
    throw new KvError("cancelled", "the call was aborted", { cause: error });
  }
}
