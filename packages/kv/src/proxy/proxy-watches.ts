import { KeyValueClient, withPrefix } from "@flotilla/kv-client";
import type { Caller, ResponseHeader } from "@flotilla/kv-client/internal";
import { Reader, readWatchRequest, TOKEN, type WatchRequest } from "@flotilla/kv-client/internal";
import { ANONYMOUS } from "../auth/authorize.js";
import type { Limits } from "../server/backend.js";
import type { BidiMethod, RpcStream, RpcStreamHandler } from "../server/rpc/rpc.js";
import { copyCreateRequest, type WatchBackend, WatchStream } from "../server/watch/watch-stream.js";
import type { WatchSink } from "../watch/types.js";
import { SharedWatches } from "./shared-watches.js";

/** Number of tokens with their own watch groups. Beyond it, the oldest idle group is evicted. */
const SHARED_MAX = 1000;
/** Maximum pending requests per stream. Reading pauses at this limit. */
const WAITING_MAX = 1000;

/** The proxy's Watch service. Clients share watches if they have the same token, or none. */
export class ProxyWatches {
  readonly method: BidiMethod = {
    kind: "bidi",
    path: "/etcdserverpb.Watch/Watch",
    open: (stream) => new ProxyWatchStream(stream, this.#sharedBy(tokenOf(stream)), this),
  };
  readonly limits: Limits;
  /** Admits each watch. */
  readonly gate: WatchBackend["gate"];
  readonly #caller: Caller;
  readonly #namespace: string;
  readonly #shared = new Map<string, SharedWatches>();
  /** The IDs sent in response headers. */
  cluster: Pick<ResponseHeader, "clusterId" | "memberId"> = { clusterId: 0n, memberId: 0n };

  constructor(
    caller: Caller,
    namespace: string,
    limits: Limits,
    gate: WatchBackend["gate"] = { openWatch: () => () => {} },
  ) {
    this.gate = gate;
    this.#caller = caller;
    this.#namespace = namespace;
    this.limits = limits;
    void this.#learnCluster();
  }

  /** Number of open upstream watches. */
  get size(): number {
    let size = 0;
    for (const shared of this.#shared.values()) size += shared.size;
    return size;
  }

  close(): void {
    for (const shared of this.#shared.values()) shared.close();
  }

  #sharedBy(token: string | null): SharedWatches {
    const name = token ?? "";
    let shared = this.#shared.get(name);
    if (shared === undefined) {
      if (this.#shared.size >= SHARED_MAX) this.#forgetOne();
      const kv = new KeyValueClient(this.#caller.withToken(token));
      shared = new SharedWatches(this.#namespace === "" ? kv : withPrefix(kv, this.#namespace));
      this.#shared.set(name, shared);
    }
    return shared;
  }

  #forgetOne(): void {
    for (const [name, shared] of this.#shared) {
      if (shared.size > 0) continue;
      this.#shared.delete(name);
      return;
    }
  }

  async #learnCluster(): Promise<void> {
    const [url] = this.#caller.endpoints.all;
    if (url === undefined) return;
    try {
      const { clusterId, memberId } = await new KeyValueClient(this.#caller).status(url.url);
      this.cluster = { clusterId, memberId };
    } catch {
      // The cluster is not reachable yet. The IDs are only informational.
    }
  }
}

function tokenOf(stream: RpcStream): string | null {
  return stream.metadata(TOKEN) ?? stream.metadata("authorization") ?? null;
}

/** Allows everything, because the cluster authorizes the upstream watches. */
const OPEN: WatchBackend["guard"] = {
  enabled: false,
  stamp: 0,
  author: async () => ANONYMOUS,
  checkRead: () => {},
  mayRead: () => true,
};

/**
 * A client's watch stream. A watch from "now" starts at a revision fetched from the cluster and
 * reports it to the client, which can resume there if the proxy fails. Requests stay in order.
 */
class ProxyWatchStream implements RpcStreamHandler {
  readonly #stream: RpcStream;
  readonly #shared: SharedWatches;
  readonly #watches: WatchStream;
  #revision = 0;
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;
  #isOpen = true;

  constructor(
    stream: RpcStream,
    shared: SharedWatches,
    proxy: Pick<ProxyWatches, "cluster" | "limits" | "gate">,
  ) {
    this.#stream = stream;
    this.#shared = shared;
    const backend: WatchBackend = {
      hub: { watch: (request, sink) => shared.watch(request, this.#trackProgress(sink)) },
      limits: proxy.limits,
      header: (revision = this.#revision) => ({ ...proxy.cluster, revision, raftTerm: 0 }),
      guard: OPEN,
      gate: proxy.gate,
    };
    this.#watches = new WatchStream(backend, {
      write: (message) => stream.write(message),
      fail: (error) => stream.end(error),
    });
  }

  message(bytes: Uint8Array): void {
    this.#stream.keeps(this.#watches.bytes);
    const message = readWatchRequest(new Reader(bytes));
    if (message.type === "progress" && this.#watches.size > 0) {
      this.#revision = Number.MAX_SAFE_INTEGER;
    }
    const request = message.type === "create" ? copyCreateRequest(message.request) : message;
    if (this.#waiting === 0 && !isFromNow(request)) {
      this.#watches.receive(request);
      return;
    }
    if (++this.#waiting === WAITING_MAX) this.#stream.pause();
    const asked = isFromNow(request) ? this.#fromRevision(request) : Promise.resolve(request);
    this.#last = this.#last.then(async () => {
      const known = await asked;
      if (this.#waiting-- === WAITING_MAX) this.#stream.resume();
      if (!this.#isOpen) return;
      if (known.type === "create") this.#revision = Math.max(0, known.request.startRevision - 1);
      this.#watches.receive(known);
    });
  }

  drained(): void {
    this.#watches.drained();
  }

  halfClosed(): void {
    // The watchers continue. etcd ends them only when the stream closes.
  }

  closed(): void {
    this.#isOpen = false;
    this.#watches.close();
  }

  /** Wraps a sink so that the stream's progress is that of its slowest watch. */
  #trackProgress(sink: WatchSink): WatchSink {
    return {
      deliver: (batch) => {
        if (batch.events.length === 0) this.#revision = Math.min(this.#revision, batch.revision);
        return sink.deliver(batch);
      },
      ended: (end) => sink.ended(end),
    };
  }

  async #fromRevision(message: CreateMessage): Promise<CreateMessage> {
    const { request } = message;
    // As in etcd, an empty key means the smallest possible key.
    const key = request.key.length === 0 ? Uint8Array.of(0) : request.key;
    try {
      const revision = await this.#shared.now({ ...request, key });
      return { ...message, request: { ...request, startRevision: revision + 1 } };
    } catch {
      // The watch itself then fails with the cause.
      return message;
    }
  }
}

type CreateMessage = ReturnType<typeof copyCreateRequest>;

function isFromNow(message: WatchRequest): message is CreateMessage {
  return message.type === "create" && message.request.startRevision <= 0;
}
