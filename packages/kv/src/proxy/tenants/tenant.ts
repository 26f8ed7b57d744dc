import type { RequestOp } from "@flotilla/kv-client";
import { KeyValueClient, KvError } from "@flotilla/kv-client";
import type { Caller, ResponseHeader } from "@flotilla/kv-client/internal";
import {
  encode,
  Namespace,
  Reader,
  readDeleteRequest,
  readLeaseGrantRequest,
  readLeaseId,
  readLeaseTtlResponse,
  readPutRequest,
  readRangeRequest,
  readTimeToLiveRequest,
  readTxnRequest,
  writeLeasesResponse,
  writeLeaseTtlResponse,
  writeTimeToLiveResponse,
} from "@flotilla/kv-client/internal";
import { type Limits, toKvError } from "../../server/backend.js";
import type {
  RpcCall,
  RpcMessage,
  RpcStream,
  RpcStreamHandler,
  UnaryMethod,
} from "../../server/rpc/rpc.js";
import { namespacedMethods } from "../namespaced-methods.js";
import { ProxyWatches } from "../proxy-watches.js";
import { Upstream } from "../upstream.js";
import { Budget } from "./budget.js";
import { costOf } from "./request-cost.js";
import { TenantLeases } from "./tenant-leases.js";

const WATCHES_MAX = 64;
/** A watch may scan the store's history. */
const WATCH_TOKENS = 5;
const RESPONSE_BYTES_PER_TOKEN = 16 * 1024;
const WAITING_RANGES_MAX = 64;

/** The header of the answers that the proxy gives itself. */
export const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

const KEY_REQUESTS: Readonly<Record<string, (reader: Reader) => RequestOp>> = {
  "/etcdserverpb.KV/Range": (reader) => ({ type: "range", request: readRangeRequest(reader) }),
  "/etcdserverpb.KV/Put": (reader) => ({ type: "put", request: readPutRequest(reader) }),
  "/etcdserverpb.KV/DeleteRange": (reader) => ({
    type: "delete",
    request: readDeleteRequest(reader),
  }),
  "/etcdserverpb.KV/Txn": (reader) => ({ type: "txn", request: readTxnRequest(reader) }),
};
const GRANT = "/etcdserverpb.Lease/LeaseGrant";
const REVOKE = "/etcdserverpb.Lease/LeaseRevoke";
const TIME_TO_LIVE = "/etcdserverpb.Lease/LeaseTimeToLive";
const LEASES = "/etcdserverpb.Lease/LeaseLeases";

/** The unary methods of {@link Tenant.unary}. */
export const TENANT_PATHS: readonly string[] = [
  ...Object.keys(KEY_REQUESTS),
  GRANT,
  REVOKE,
  TIME_TO_LIVE,
  LEASES,
];

/** One tenant's keys, leases, watches and request budget. */
export class Tenant {
  readonly #upstream: Upstream;
  readonly #prefixBytes: number;
  readonly #namespaced: ReadonlyMap<string, UnaryMethod>;
  readonly #leases: TenantLeases;
  readonly #watches: ProxyWatches;
  readonly #budget = new Budget();
  /** Separate, so that a tenant's other requests cannot make its leases expire. */
  readonly #renewals = new Budget();
  #openWatches = 0;
  #ranges: Promise<unknown> = Promise.resolve();
  #waitingRanges = 0;

  constructor(caller: Caller, prefix: string, limits: Limits) {
    const keys = `${prefix}keys/`;
    this.#upstream = new Upstream(caller);
    this.#prefixBytes = keys.length;
    const methods = namespacedMethods(this.#upstream, new Namespace(keys));
    this.#namespaced = new Map(methods.map((method) => [method.path, method]));
    this.#leases = new TenantLeases(new KeyValueClient(caller), `${prefix}leases/`);
    this.#watches = new ProxyWatches(caller, keys, limits, { openWatch: () => this.#countWatch() });
  }

  /** Handles one of {@link TENANT_PATHS}. */
  async unary(path: string, bytes: Uint8Array, from: RpcCall): Promise<RpcMessage> {
    const call = withoutMetadata(from);
    const read = KEY_REQUESTS[path];
    if (read === undefined) return await this.#leaseCall(path, bytes, call);
    const { tokens, hasRanges, leases } = costOf(
      read(new Reader(bytes)),
      bytes.length,
      this.#prefixBytes,
    );
    const forward = async (): Promise<RpcMessage> => {
      await this.#budget.admit(tokens);
      await Promise.all([...leases].map((id) => this.#leases.require(id)));
      return this.#charged(await this.#namespaced.get(path)!.handle(bytes, call));
    };
    return await (hasRanges ? this.#inTurn(forward) : forward());
  }

  /** Opens a watch stream. One that exceeds the budget is ended. */
  watch(stream: RpcStream): RpcStreamHandler {
    const handler = this.#watches.method.open({
      ...withoutMetadata(stream),
      write: (message) => stream.write(this.#charged(message)),
      keeps: (bytes) => stream.keeps(bytes),
      end: (error) => stream.end(error),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
    });
    return {
      message: (bytes) => {
        this.#budget.reserve(WATCH_TOKENS);
        handler.message(bytes);
      },
      drained: () => handler.drained(),
      halfClosed: () => handler.halfClosed(),
      closed: () => handler.closed(),
    };
  }

  /** Opens a stream of lease renewals. One that exceeds the budget is ended. */
  keepAlive(stream: RpcStream): RpcStreamHandler {
    let [waiting, isEnding, isClosed] = [0, false, false];
    const end = (error?: KvError): void => {
      if (!isClosed) stream.end(error);
      isClosed = true;
    };
    const renew = async (id: bigint): Promise<void> => {
      waiting++;
      await this.#renewals.admit(1);
      const ttl = await this.#leases.keepAlive(id);
      if (!isClosed) stream.write(encode(writeLeaseTtlResponse, { header: NO_HEADER, id, ttl }));
      if (--waiting === 0 && isEnding) end();
    };
    return {
      message: (bytes) => {
        renew(readLeaseId(new Reader(bytes))).catch((error: unknown) => end(toKvError(error)));
      },
      drained: () => undefined,
      halfClosed: () => {
        isEnding = true;
        if (waiting === 0) end();
      },
      closed: () => {
        isClosed = true;
      },
    };
  }

  close(): void {
    this.#watches.close();
  }

  async #leaseCall(path: string, bytes: Uint8Array, call: RpcCall): Promise<RpcMessage> {
    const reader = new Reader(bytes);
    await this.#budget.admit(2);
    if (path === GRANT) {
      if (readLeaseGrantRequest(reader).id !== 0n) {
        throw new KvError(
          "permission-denied",
          "etcdserver: permission denied: the store chooses lease IDs",
        );
      }
      // A grant that the client cancels must still be recorded, or it would escape the quota.
      const answer = await this.#upstream.unary(path, bytes, {
        ...call,
        signal: new AbortController().signal,
      });
      await this.#leases.add(readLeaseTtlResponse(new Reader(answer)).id);
      return answer;
    }
    if (path === REVOKE) {
      await this.#leases.require(readLeaseId(reader));
      return await this.#upstream.unary(path, bytes, call);
    }
    if (path === LEASES) {
      return await this.#inTurn(async () => {
        const ids = await this.#leases.list();
        this.#budget.charge(ids.length / 100);
        return encode(writeLeasesResponse, NO_HEADER, ids);
      });
    }
    const { id } = readTimeToLiveRequest(reader);
    if (await this.#leases.owns(id)) {
      return await this.#inTurn(async () =>
        this.#charged(await this.#namespaced.get(path)!.handle(bytes, call)),
      );
    }
    return encode(writeTimeToLiveResponse, {
      header: NO_HEADER,
      id,
      ttl: -1,
      grantedTtl: 0,
      keys: [],
    });
  }

  /** The size of a range is known only afterwards, so each is paid for before the next one starts. */
  async #inTurn(work: () => Promise<RpcMessage>): Promise<RpcMessage> {
    if (this.#waitingRanges >= WAITING_RANGES_MAX) throw new KvError("too-many-requests");
    this.#waitingRanges++;
    const result = this.#ranges.then(() => this.#budget.admit(0)).then(work);
    this.#ranges = result.catch(() => undefined).finally(() => this.#waitingRanges--);
    return await result;
  }

  #charged<T extends RpcMessage>(message: T): T {
    const pieces: readonly Uint8Array[] = message instanceof Uint8Array ? [message] : message;
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    this.#budget.charge(bytes / RESPONSE_BYTES_PER_TOKEN);
    return message;
  }

  #countWatch(): () => void {
    if (this.#openWatches >= WATCHES_MAX) throw new KvError("too-many-requests");
    this.#openWatches++;
    return () => {
      this.#openWatches--;
    };
  }
}

/** The tenant's token is valid only at the proxy, which has its own identity in the store. */
function withoutMetadata({ signal, address }: RpcCall): RpcCall {
  return { signal, address, commonName: undefined, policy: undefined, metadata: () => undefined };
}
