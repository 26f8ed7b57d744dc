import type { LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { ResponseHeader } from "@flotilla/kv-client/internal";
import {
  encode,
  Reader,
  readLeaseId,
  readWatchRequest,
  writeLeaseTtlResponse,
} from "@flotilla/kv-client/internal";
import type { AuditTrail } from "../../audit/audit-trail.js";
import type { Backend } from "../backend.js";
import { toKvError } from "../backend.js";
import type { LeaseOptions, LeaseService } from "../services/lease-service.js";
import { WatchStream } from "../watch/watch-stream.js";
import type { RpcMethod, RpcStream, RpcStreamHandler } from "./rpc.js";

/** Maximum pending keep-alives per stream. Reading pauses at this limit. */
const KEEP_ALIVES_MAX = 1000;

export function watchMethod(backend: Backend, audit: AuditTrail | null): RpcMethod {
  return {
    kind: "bidi",
    path: "/etcdserverpb.Watch/Watch",
    open: (stream) => {
      const watches = new WatchStream(
        backend,
        {
          write: (message) => stream.write(message),
          fail: (error) => stream.end(error),
        },
        stream,
        audit === null
          ? null
          : (keys, user, error) => audit.watched(keys, user, stream.address, error),
      );
      return {
        message: (bytes) => {
          watches.receive(readWatchRequest(new Reader(bytes)));
          stream.keeps(watches.bytes);
        },
        drained: () => watches.drained(),
        halfClosed: () => {
          // The watchers continue. etcd ends them only when the stream closes.
        },
        closed: () => watches.close(),
      };
    },
  };
}

export function keepAliveMethod(backend: Backend, lease: LeaseService): RpcMethod {
  return {
    kind: "bidi",
    path: "/etcdserverpb.Lease/LeaseKeepAlive",
    open: (stream) => new KeepAliveStream(backend, lease, stream),
  };
}

/** Renews concurrently and responds in completion order, so that leases share read barriers. */
class KeepAliveStream implements RpcStreamHandler {
  readonly #backend: Backend;
  readonly #lease: LeaseService;
  readonly #stream: RpcStream;
  readonly #options: LeaseOptions;
  #waiting = 0;
  #paused = false;
  #ending = false;
  #closed = false;

  constructor(backend: Backend, lease: LeaseService, stream: RpcStream) {
    this.#backend = backend;
    this.#lease = lease;
    this.#stream = stream;
    this.#options = { caller: stream };
  }

  message(bytes: Uint8Array): void {
    const id = readLeaseId(new Reader(bytes));
    this.#waiting += 1;
    this.#throttle();
    // As in etcd, take the header before renewing, so the lease's keys exist at that revision.
    const header = this.#backend.header();
    this.#renew(id).then(
      (ttl) => this.#answer(header, id, ttl),
      (error: unknown) => this.#end(toKvError(error)),
    );
  }

  drained(): void {
    // Responses are small and one per request, so only reading is throttled.
  }

  halfClosed(): void {
    this.#ending = true;
    if (this.#waiting === 0) this.#end();
  }

  closed(): void {
    this.#closed = true;
  }

  /** A lease that is gone has TTL 0 here, as in etcd. */
  async #renew(id: LeaseId): Promise<number> {
    try {
      return await this.#lease.keepAlive(id, this.#options);
    } catch (error) {
      if (KvError.is(error) && error.code === "lease-not-found") return 0;
      throw error;
    }
  }

  #answer(header: ResponseHeader, id: LeaseId, ttl: number): void {
    this.#waiting -= 1;
    if (this.#closed) return;
    this.#stream.write(encode(writeLeaseTtlResponse, { header, id, ttl }));
    this.#throttle();
    if (this.#ending && this.#waiting === 0) this.#end();
  }

  #throttle(): void {
    const full = this.#waiting >= KEEP_ALIVES_MAX;
    if (full === this.#paused) return;
    this.#paused = full;
    if (full) this.#stream.pause();
    else this.#stream.resume();
  }

  #end(error?: KvError): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stream.end(error);
  }
}
