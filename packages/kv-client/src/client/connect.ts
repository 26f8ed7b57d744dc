import type { Buffer } from "node:buffer";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KvError } from "../api/errors.js";
import { TIMER_MS_MAX } from "../api/timer.js";
import type {
  DeleteRangeResult,
  KeyValuePair,
  LeaseId,
  PutResult,
  RangeResult,
  TxnResult,
} from "../api/types.js";
import {
  encode,
  Reader,
  readDeleteResponse,
  readLeaseTtlResponse,
  readPutResponse,
  readRangeResponse,
  readTimeToLiveResponse,
  readTxnResponse,
  writeCompactionRequest,
  writeDeleteRequest,
  writeLeaseGrantRequest,
  writeLeaseId,
  writePutRequest,
  writeRangeRequest,
  writeTimeToLiveRequest,
  writeTxnRequest,
} from "../codec/index.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import {
  CALL_OPTIONS,
  COMPACT_OPTIONS,
  CONNECT_OPTIONS,
  DELETE_OPTIONS,
  LEASE_GRANT_OPTIONS,
  LEASE_KEEP_ALIVE_OPTIONS,
  LEASE_TIME_TO_LIVE_OPTIONS,
  PUT_OPTIONS,
  RANGE_OPTIONS,
  RANGE_STREAM_OPTIONS,
  WATCH_OPTIONS,
} from "../known-options.js";
import { AuthAdmin } from "./auth-admin.js";
import { Caller } from "./caller.js";
import { ClientWatch } from "./client-watch.js";
import { ClusterAdmin } from "./cluster-admin.js";
import type { ConnectionTls } from "./connection-tls.js";
import { leaseKeepAliveOnce } from "./keep-alive.js";
import type {
  BytesLike,
  CallOptions,
  KeySelector,
  KeyValue,
  LeaseGrantOptions,
  PutOptions,
  RangeOptions,
  Transaction,
  WatchBatch,
  WatchOptions,
} from "./key-value.js";
import type { Credentials } from "./login.js";
import { MaintenanceAdmin } from "./maintenance-admin.js";
import { type PrefixLimiter, RemoteLimiter } from "./prefix-limiter.js";
import { ProtobufCaller, rpcOf } from "./protobuf-caller.js";
import { type RangePart, type RangeStreamOptions, rangeStream } from "./range-stream.js";
import {
  deleteRequest,
  leaseGrantRequest,
  putRequest,
  rangeRequest,
  txnRequest,
} from "./requests.js";
import type { EndpointHash, EndpointStatus, Membership } from "./status.js";

/** Options of {@link connect}. */
export interface ConnectOptions {
  /** Client URLs of any members: `http://host:port`, `etcd://host:port` or `host:port`. */
  readonly endpoints: readonly string[];
  /** Deadline of each call with all its attempts, in milliseconds; 5,000 by default. */
  readonly timeoutMs?: number;
  /**
   * A connection with open calls is pinged every 6 s, and dropped if the answer takes longer than this
   * many milliseconds; 2,000 by default. A stall of the client's own process counts too.
   */
  readonly pingTimeoutMs?: number;
  /** For `https` endpoints, and those without a scheme. */
  readonly tls?: ConnectionTls;
  /** Logs in on the first call, and again transparently when the token expires. */
  readonly auth?: Credentials;
  /**
   * If true, a member without a leader rejects calls with `no-leader`, and the client tries
   * another. Otherwise it serves the call or waits for a leader. Watches always require a leader.
   */
  readonly requireLeader?: boolean;
}

/** A lease's remaining time. */
export interface LeaseLife {
  readonly id: LeaseId;
  /** Remaining seconds, or −1 if the lease does not exist. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** Empty unless requested. */
  readonly keys: readonly Uint8Array[];
}

const LEASES = rpcOf("etcdserverpb.Lease")(
  "LeaseLeases",
  pb.LeaseLeasesRequestSchema,
  pb.LeaseLeasesResponseSchema,
);

type WithRevision<T> = T & { readonly revision: number };

/** Timeout per renewal attempt. It is short so that a hung member cannot expire a short lease. */
const KEEP_ALIVE_MS = 400;

/**
 * A network client for this store or for etcd 3.4 and later. See {@link connect}.
 *
 * @example
 * ```ts
 * const { revision } = await kv.put("greeting", "ahoy");
 * for await (const { events } of kv.watch("greeting", { startRevision: revision + 1 })) console.log(events);
 * ```
 */
export class KeyValueClient implements KeyValue, AsyncDisposable {
  /** Users, roles and permissions. */
  readonly auth: AuthAdmin;
  /** Cluster membership. */
  readonly cluster: ClusterAdmin;
  /** Snapshots, alarms and leadership transfer. */
  readonly maintenance: MaintenanceAdmin;
  /** Per-prefix limits. */
  readonly limits: PrefixLimiter;
  readonly #caller: Caller;
  readonly #protobuf: ProtobufCaller;

  readonly closing: AbortSignal;

  /** Use {@link connect}. */
  constructor(caller: Caller) {
    this.#caller = caller;
    this.closing = caller.closing;
    this.#protobuf = new ProtobufCaller(caller);
    this.auth = new AuthAdmin(caller);
    this.cluster = new ClusterAdmin(caller);
    this.limits = new RemoteLimiter(caller);
    this.maintenance = new MaintenanceAdmin(caller);
  }

  async range(key: BytesLike, options?: RangeOptions): Promise<WithRevision<RangeResult>> {
    warnOfUnknownOptions("range", options, RANGE_OPTIONS);
    const request = encode(writeRangeRequest, rangeRequest(key, options));
    const bytes = await this.#caller.unary("/etcdserverpb.KV/Range", request, {
      idempotent: true,
      signal: options?.signal,
    });
    const { header, result } = readRangeResponse(new Reader(bytes));
    return { ...result, revision: header.revision };
  }

  /**
   * Streams a range of any size in {@link RangePart}s, in key order. With etcd before 3.7, it reads
   * pages at the revision of the first.
   */
  rangeStream(key: BytesLike, options: RangeStreamOptions = {}): AsyncIterable<RangePart> {
    warnOfUnknownOptions("rangeStream", options, RANGE_STREAM_OPTIONS);
    return rangeStream(this.#caller, rangeRequest(key, options), options.signal);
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
    const request = encode(writePutRequest, putRequest(key, value, options));
    const bytes = await this.#write("/etcdserverpb.KV/Put", request, options);
    const { header, result } = readPutResponse(new Reader(bytes));
    return { ...result, revision: header.revision };
  }

  async delete(
    key: BytesLike,
    options?: CallOptions & KeySelector & { readonly prevKv?: boolean },
  ): Promise<WithRevision<DeleteRangeResult>> {
    warnOfUnknownOptions("delete", options, DELETE_OPTIONS);
    const request = encode(writeDeleteRequest, deleteRequest(key, options));
    const bytes = await this.#write("/etcdserverpb.KV/DeleteRange", request, options);
    const { header, result } = readDeleteResponse(new Reader(bytes));
    return { ...result, revision: header.revision };
  }

  async txn(transaction: Transaction, options?: CallOptions): Promise<WithRevision<TxnResult>> {
    warnOfUnknownOptions("txn", options, CALL_OPTIONS);
    const request = txnRequest(transaction);
    const writes = [...request.success, ...request.failure].some(({ type }) => type !== "range");
    const bytes = await this.#caller.unary(
      "/etcdserverpb.KV/Txn",
      encode(writeTxnRequest, request),
      { idempotent: !writes, signal: options?.signal },
    );
    const { header, result } = readTxnResponse(new Reader(bytes));
    return { ...result, revision: header.revision };
  }

  watch(key: BytesLike, options: WatchOptions = {}): AsyncIterable<WatchBatch> {
    warnOfUnknownOptions("watch", options, WATCH_OPTIONS);
    return { [Symbol.asyncIterator]: () => new ClientWatch(this.#caller, key, options) };
  }

  async leaseGrant(
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ): Promise<{ readonly id: LeaseId; readonly ttl: number }> {
    warnOfUnknownOptions("leaseGrant", options, LEASE_GRANT_OPTIONS);
    const request = leaseGrantRequest(ttlSeconds, options);
    const bytes = await this.#write(
      "/etcdserverpb.Lease/LeaseGrant",
      encode(writeLeaseGrantRequest, request),
      options,
    );
    const { id, ttl } = readLeaseTtlResponse(new Reader(bytes));
    if (request.exact !== true || ttl === request.ttl) return { id, ttl };
    await this.leaseRevoke(id);
    const message = `the store does not support the requested TTL: it granted ${ttl} s instead of ${request.ttl} s`;
    throw new KvError("not-capable", message);
  }

  async leaseKeepAlive(
    id: LeaseId,
    options?: Parameters<KeyValue["leaseKeepAlive"]>[1],
  ): Promise<number> {
    warnOfUnknownOptions("leaseKeepAlive", options, LEASE_KEEP_ALIVE_OPTIONS);
    const { attemptMs = KEEP_ALIVE_MS, timeoutMs, signal } = options ?? {};
    // Each server in use costs an open stream, and the pings that go with it.
    return await this.#caller.run(
      { idempotent: true, sticky: true, attemptMs, timeoutMs, signal },
      (channel, settings) => leaseKeepAliveOnce(channel, id, settings),
    );
  }

  async leaseRevoke(id: LeaseId, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("leaseRevoke", options, CALL_OPTIONS);
    await this.#write("/etcdserverpb.Lease/LeaseRevoke", encode(writeLeaseId, id), options);
  }

  /** Returns a lease's remaining TTL and, with `keys`, its attached keys. */
  async leaseTimeToLive(
    id: LeaseId,
    options?: CallOptions & { readonly keys?: boolean },
  ): Promise<LeaseLife> {
    warnOfUnknownOptions("leaseTimeToLive", options, LEASE_TIME_TO_LIVE_OPTIONS);
    const request = encode(writeTimeToLiveRequest, { id, keys: options?.keys === true });
    const bytes = await this.#caller.unary("/etcdserverpb.Lease/LeaseTimeToLive", request, {
      idempotent: true,
      signal: options?.signal,
    });
    const { ttl, grantedTtl, keys } = readTimeToLiveResponse(new Reader(bytes));
    return { id, ttl, grantedTtl, keys };
  }

  /** The IDs of all leases. */
  async leases(options?: CallOptions): Promise<readonly LeaseId[]> {
    warnOfUnknownOptions("leases", options, CALL_OPTIONS);
    const { leases } = await this.#protobuf.read(LEASES, {}, options);
    return leases.map(({ ID }) => ID);
  }

  /** Discards the history before `revision`. With `physical`, waits until it has been removed. */
  async compact(
    revision: number,
    options?: CallOptions & { readonly physical?: boolean },
  ): Promise<void> {
    warnOfUnknownOptions("compact", options, COMPACT_OPTIONS);
    const request = { revision, physical: options?.physical === true };
    await this.#write("/etcdserverpb.KV/Compact", encode(writeCompactionRequest, request), options);
  }

  /** Lists the members. With `serializable`, one member responds even without a quorum. */
  async members(options?: CallOptions & { readonly serializable?: boolean }): Promise<Membership> {
    return await this.cluster.list(options);
  }

  /** The servers that calls go to; {@link syncMembers} changes them. */
  get endpoints(): readonly string[] {
    return this.#caller.endpoints.all.map(({ url }) => url);
  }

  /** Sends calls to these servers from now on. Calls in progress continue where they are. */
  setEndpoints(urls: readonly string[]): void {
    if (urls.length === 0)
      throw new KvError("invalid-options", "at least one endpoint is required");
    this.#caller.endpoints.replace(urls);
  }

  /** Replaces the endpoints with the client URLs that the cluster's members advertise. */
  async syncMembers(options?: CallOptions): Promise<readonly string[]> {
    warnOfUnknownOptions("syncMembers", options, CALL_OPTIONS);
    const { members } = await this.cluster.list(options);
    const urls = members.filter(({ learner }) => !learner).flatMap(({ clientUrls }) => clientUrls);
    if (urls.length > 0) this.#caller.endpoints.replace(urls);
    return this.endpoints;
  }

  /** Returns the status of one endpoint. */
  async status(endpoint: string, options?: CallOptions): Promise<EndpointStatus> {
    warnOfUnknownOptions("status", options, CALL_OPTIONS);
    return await this.maintenance.status(endpoint, options);
  }

  /** Returns etcd's HashKV of one endpoint. Revision 0 is the newest. */
  async hashKv(endpoint: string, revision = 0, options?: CallOptions): Promise<EndpointHash> {
    warnOfUnknownOptions("hashKv", options, CALL_OPTIONS);
    return await this.maintenance.hashKv(endpoint, revision, options);
  }

  /** Closes all watches and connections. */
  async close(): Promise<void> {
    this.#caller.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #write(path: string, request: Buffer, options: CallOptions | undefined): Promise<Buffer> {
    return this.#caller.unary(path, request, { idempotent: false, signal: options?.signal });
  }
}

/**
 * Creates a client for this store or etcd. It connects on the first call and reconnects until it is
 * closed.
 *
 * - Calls use the endpoints round-robin. A failed endpoint is skipped until it responds to a probe,
 *   sent after 0.5 s with backoff up to 10 s.
 * - Reads are retried on another endpoint until the deadline. Writes are retried only if they
 *   certainly were not executed. A write that fails with status `Unavailable` may have been.
 * - A hung endpoint is detected within 1 s by a probe before writes, and within 3 s by watches.
 *   Lease renewals fail over after 0.4 s.
 * - Watches resume after a reconnect, without gaps or duplicates.
 *
 * @example
 * ```ts
 * await using kv = connect({ endpoints: ["http://127.0.0.1:2379"] });
 * await kv.put("greeting", "ahoy");
 * ```
 */
export function connect(options: ConnectOptions): KeyValueClient {
  warnOfUnknownOptions("connect", options, CONNECT_OPTIONS);
  const { endpoints, timeoutMs = 5000, pingTimeoutMs, tls, auth, requireLeader = false } = options;
  if (!Array.isArray(endpoints) || endpoints.length === 0) {
    throw new KvError("invalid-options", "endpoints must be a list with at least one endpoint");
  }
  if (!(timeoutMs >= 0)) {
    throw new KvError(
      "invalid-options",
      `timeoutMs must be a number of milliseconds, not ${timeoutMs}`,
    );
  }
  if (pingTimeoutMs !== undefined && !(pingTimeoutMs > 0 && pingTimeoutMs <= TIMER_MS_MAX)) {
    throw new KvError(
      "invalid-options",
      `pingTimeoutMs must be a positive number of milliseconds, not ${pingTimeoutMs}`,
    );
  }
  const settings = { timeoutMs: Math.min(timeoutMs, TIMER_MS_MAX), tls, auth, requireLeader };
  return new KeyValueClient(new Caller(endpoints, { ...settings, pingTimeoutMs }));
}
