import type {
  DeleteRangeRequest,
  KeyValuePair,
  PutRequest,
  RangeRequest,
  RangeResult,
  RequestOp,
  TxnRequest,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { CommandResult, CompactionRequest } from "@flotilla/kv-client/internal";
import {
  allowDelete,
  allowDeletions,
  allowPut,
  allowRange,
  allowTxn,
  coversMasked,
  type LeaseKeys,
  maskPair,
} from "../../access/checks.js";
import type { AccessPolicy, Authorizer } from "../../access/types.js";
import { puts } from "../../alarms/alarm-state.js";
import type { Caller } from "../../auth/auth-guard.js";
import { checkDelete, checkPut, checkRange, checkTxn } from "../../store/check.js";
import type { RangeChunk } from "../../store/range/chunks.js";
import type { Backend } from "../backend.js";

type Result<T extends CommandResult["type"]> = Extract<CommandResult, { type: T }>;

/** Per-request options. */
export interface RequestOptions {
  readonly signal?: AbortSignal | undefined;
  /** The request's encoded size, for the size limit. */
  readonly bytes?: number;
  /** Absent for the embedding process, which has full access. */
  readonly caller?: Caller | undefined;
}

/** etcd's KV service, free of any RPC library. Every method rejects with KvError. */
export class KvService {
  readonly #backend: Backend;
  readonly #authorizer: Authorizer | undefined;
  readonly #leaseKeys: LeaseKeys = (id) => this.#backend.store.leaseKeys(id);

  constructor(backend: Backend, authorizer?: Authorizer) {
    this.#backend = backend;
    this.#authorizer = authorizer;
  }

  async range(
    request: RangeRequest,
    options?: RequestOptions,
  ): Promise<{ readonly revision: number; readonly result: RangeResult }> {
    const answer = await this.rangeAnswer(request, options);
    return "chunks" in answer ? await collectChunks(answer.chunks) : answer;
  }

  /** Like `range`, but a large result is returned in chunks, all at one revision. */
  async rangeAnswer(
    request: RangeRequest,
    options?: RequestOptions,
  ): Promise<
    | { readonly revision: number; readonly result: RangeResult }
    | { readonly chunks: AsyncIterable<RangeChunk> }
  > {
    await this.#admitRead(request, options);
    const { store } = this.#backend;
    const masking = maskingPolicy(request, options);
    if (masking !== undefined) return { chunks: masked(masking, store.rangeChunks(request)) };
    const result = store.shortRange(request);
    if (result === null) return { chunks: store.rangeChunks(request) };
    return { result, revision: store.revision };
  }

  /**
   * Like `range`, in chunks at one revision. As in etcd, only ascending key order is supported.
   * Other orders fail with `unsupported-sort`.
   */
  async *rangeStream(
    request: RangeRequest,
    options?: RequestOptions,
  ): AsyncGenerator<RangeChunk, void, undefined> {
    const { sortOrder = "none", sortTarget = "key" } = request;
    if (sortOrder === "descend" || sortTarget !== "key") throw new KvError("unsupported-sort");
    await this.#admitRead(request, options);
    const chunks = this.#backend.store.rangeChunks(request);
    const masking = maskingPolicy(request, options);
    yield* masking === undefined ? chunks : masked(masking, chunks);
  }

  /** Validates and authorizes a read, and waits for a read barrier unless it is serializable. */
  async #admitRead(request: RangeRequest, options: RequestOptions | undefined): Promise<void> {
    checkRange(request);
    if (options?.caller?.policy !== undefined) allowRange(options.caller.policy, request);
    const { guard, gate } = this.#backend;
    if (options?.caller !== undefined) gate.admit(request);
    if (request.serializable !== true) {
      this.#backend.checkNotLearner();
      await this.#backend.readBarrier(options?.signal);
    }
    if (guard.enabled) {
      const author = await guard.author(options?.caller, options?.signal);
      guard.checkRead(author, request.key, request.rangeEnd);
    }
  }

  put(request: PutRequest, options?: RequestOptions): Promise<Result<"put">> {
    const allow = (policy: AccessPolicy): void => allowPut(policy, request, this.#leaseKeys);
    return this.#allowedWrite(options, allow, () => {
      checkPut(request);
      if (options?.caller !== undefined) this.#backend.gate.admit({ key: request.key });
      const bytes = options?.bytes ?? request.key.length + request.value.length;
      this.#backend.checkSize(bytes);
      return this.#backend.alarms.ifRoom(bytes, () =>
        this.#backend.proposeFor({ type: "put", request }, options),
      );
    });
  }

  deleteRange(request: DeleteRangeRequest, options?: RequestOptions): Promise<Result<"delete">> {
    const allow = (policy: AccessPolicy): void => allowDelete(policy, request);
    return this.#allowedWrite(options, allow, () => {
      checkDelete(request);
      this.#allowDeletions({ type: "delete", request }, options);
      if (options?.caller !== undefined) this.#backend.gate.admit(request);
      const { key, rangeEnd } = request;
      this.#backend.checkSize(options?.bytes ?? key.length + (rangeEnd?.length ?? 0));
      return this.#backend.proposeFor({ type: "delete", request }, options);
    });
  }

  txn(request: TxnRequest, options?: RequestOptions): Promise<Result<"txn">> {
    const allow = (policy: AccessPolicy): void => allowTxn(policy, request, this.#leaseKeys);
    return this.#allowedWrite(options, allow, async () => {
      checkTxn(request, this.#backend.limits.maxTxnOps);
      this.#allowDeletions({ type: "txn", request }, options);
      if (options?.caller !== undefined) this.#backend.gate.admitTxn(request);
      const bytes = options?.bytes ?? txnBytes(request);
      this.#backend.checkSize(bytes);
      if (readsOnly(request)) return await this.#read(request, options);
      const write = (): Promise<Result<"txn">> =>
        this.#backend.proposeFor({ type: "txn", request }, options);
      return await (puts(request) ? this.#backend.alarms.ifRoom(bytes, write) : write());
    });
  }

  /** As in etcd, a read-only transaction bypasses the log. */
  async #read(request: TxnRequest, options: RequestOptions | undefined): Promise<Result<"txn">> {
    const { guard, store } = this.#backend;
    if (!isSerializable(request)) await this.#backend.readBarrier(options?.signal);
    if (guard.enabled) {
      guard.checkReads(await guard.author(options?.caller, options?.signal), request);
    }
    return { type: "txn", revision: store.revision, result: store.readTxn(request) };
  }

  /** Requires the root role. */
  compact(request: CompactionRequest, options?: RequestOptions): Promise<Result<"compact">> {
    return this.#write(options, async () => {
      await this.#backend.guard.checkAdmin(options?.caller);
      const result = await this.#backend.proposeFor({ type: "compact", ...request }, options);
      if (request.physical) await this.#backend.store.scrubbed();
      return result;
    });
  }

  #allowDeletions(op: RequestOp, options: RequestOptions | undefined): void {
    if (this.#authorizer && options?.caller) allowDeletions(this.#authorizer, op);
  }

  /** A policy may depend on state that this member has yet to apply, so a refusal is checked twice. */
  #allowedWrite<T>(
    options: RequestOptions | undefined,
    allow: (policy: AccessPolicy) => void,
    write: () => Promise<T>,
  ): Promise<T> {
    const policy = options?.caller?.policy;
    if (policy === undefined) return this.#write(options, write);
    try {
      allow(policy);
    } catch {
      return this.#backend.readBarrier(options?.signal).then(() => {
        allow(policy);
        return this.#write(options, write);
      });
    }
    return this.#write(options, write);
  }

  #write<T>(options: RequestOptions | undefined, write: () => Promise<T>): Promise<T> {
    try {
      options?.signal?.throwIfAborted();
      this.#backend.checkNotLearner();
      return write();
    } catch (error) {
      return Promise.reject(error);
    }
  }
}

/** The caller's policy, if it masks a key of the range. */
function maskingPolicy(
  { key, rangeEnd }: RangeRequest,
  options: RequestOptions | undefined,
): AccessPolicy | undefined {
  const policy = options?.caller?.policy;
  return policy !== undefined && coversMasked(policy, key, rangeEnd) ? policy : undefined;
}

async function* masked(
  policy: AccessPolicy,
  chunks: AsyncIterable<RangeChunk>,
): AsyncGenerator<RangeChunk, void, undefined> {
  for await (const chunk of chunks) {
    yield { ...chunk, kvs: chunk.kvs.map((kv) => maskPair(policy, kv)) };
  }
}

async function collectChunks(
  chunks: AsyncIterable<RangeChunk>,
): Promise<{ readonly revision: number; readonly result: RangeResult }> {
  const kvs: KeyValuePair[] = [];
  for await (const chunk of chunks) {
    for (const kv of chunk.kvs) kvs.push(kv);
    if (chunk.end !== null) return { revision: chunk.revision, result: { kvs, ...chunk.end } };
  }
  throw new KvError("internal", "the range stream ended early");
}

function readsOnly({ success, failure }: TxnRequest): boolean {
  const reads = (op: RequestOp): boolean =>
    op.type === "range" || (op.type === "txn" && readsOnly(op.request));
  return success.every(reads) && failure.every(reads);
}

/** Whether every operation is a serializable range. False if there are only comparisons. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const ops = [...success, ...failure];
  return ops.length > 0 && ops.every((op) => op.type === "range" && op.request.serializable);
}

/** Estimates the size of a transaction that did not arrive encoded. */
function txnBytes(request: TxnRequest): number {
  let bytes = 0;
  for (const compare of request.compare) {
    bytes += compare.key.length + (compare.target === "value" ? compare.value.length : 0);
  }
  for (const op of [...request.success, ...request.failure]) {
    if (op.type === "txn") bytes += txnBytes(op.request);
    else bytes += op.request.key.length + (op.type === "put" ? op.request.value.length : 0);
  }
  return bytes;
}
