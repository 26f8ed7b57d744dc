import type { Buffer } from "node:buffer";
import type { ClientDuplexStream } from "@grpc/grpc-js";
import { KvError } from "../api/errors.js";
import { HAS_LEADER } from "../api/metadata.js";
import type { ResponseHeader, WatchEvent } from "../api/types.js";
import type { WatchCreateRequest, WatchResponse } from "../codec/index.js";
import {
  encode,
  Reader,
  readRangeResponse,
  readWatchResponse,
  writeRangeRequest,
  writeWatchRequest,
} from "../codec/index.js";
import { allowManyListeners } from "./abort.js";
import { asCallFailure, type CallFailure, grpcFailure } from "./call-failure.js";
import type { Caller } from "./caller.js";
import type { Endpoint } from "./endpoints.js";
import type { BytesLike, WatchBatch, WatchOptions } from "./key-value.js";
import { toInterval } from "./keys.js";
import { isStaleLogin } from "./login.js";
import { WatchQueue } from "./watch-queue.js";

/** Interval between health probes of a silent server. */
const CHECK_MS = 2000;
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 2000;

const PATH = "/etcdserverpb.Watch/Watch";

/**
 * A remote watch, as an async iterator. If its server disconnects, hangs or loses its leader, the
 * watch resumes on another one after the last delivered revision. If the store was reset or
 * restored in the meantime, the watch fails with `compacted`.
 */
export class ClientWatch implements AsyncIterator<WatchBatch, undefined> {
  readonly #caller: Caller;
  readonly #request: Omit<WatchCreateRequest, "startRevision">;
  readonly #progress: boolean;
  readonly #resume: boolean;
  #wasLost = false;
  readonly #signal: AbortSignal | undefined;
  readonly #abort = (): void => this.#finish(null);
  readonly #queue = new WatchQueue(() => this.#stream?.resume());
  /** The next revision to deliver. It is 0 until a server reports the current revision. */
  #next: number;
  /** True if the store has reached `#next - 1`, so `#next` is not a requested future revision. */
  #reached = false;
  /** 0 until a server reports it. A proxy may not know it. */
  #clusterId = 0n;
  #fragments: WatchEvent[] = [];
  #stream: ClientDuplexStream<Buffer, Buffer> | null = null;
  #endpoint: Endpoint | null = null;
  #token: string | null = null;
  /** True if the token was renewed since the watch was last created. A second denial is final. */
  #reauthorized = false;
  #timer: NodeJS.Timeout | undefined;
  #backoffMs = BACKOFF_MS_MIN;

  constructor(caller: Caller, key: BytesLike, options: WatchOptions) {
    this.#caller = caller;
    this.#next = options.startRevision ?? 0;
    this.#progress = options.progressNotify === true;
    this.#resume = options.resume !== false;
    this.#signal = options.signal;
    const filters = options.filters ?? [];
    this.#request = {
      ...toInterval(key, options),
      // Always requested. Otherwise an idle watch could resume from a compacted revision, although
      // it missed no events.
      progressNotify: true,
      prevKv: options.prevKv === true,
      noPut: filters.includes("no-put"),
      noDelete: filters.includes("no-delete"),
      watchId: 0,
      fragment: true,
    };
    caller.closing.addEventListener("abort", this.#abort, { once: true });
    if (options.signal?.aborted === true || caller.closed) this.#finish(null);
    else {
      if (options.signal !== undefined) allowManyListeners(options.signal);
      options.signal?.addEventListener("abort", this.#abort, { once: true });
      this.#connect();
    }
  }

  async next(): Promise<IteratorResult<WatchBatch, undefined>> {
    return this.#queue.next();
  }

  async return(): Promise<IteratorResult<WatchBatch, undefined>> {
    this.#queue.clear();
    this.#finish(null);
    return { value: undefined, done: true };
  }

  #connect(): void {
    const endpoint = this.#caller.next();
    this.#endpoint = endpoint;
    this.#login(endpoint).then(
      (token) => {
        if (this.#queue.done) return;
        try {
          this.#open(endpoint, token);
        } catch (error) {
          this.#lost(asCallFailure(error));
        }
      },
      (failure: CallFailure) => this.#lost(failure),
    );
  }

  /** Probes first, because a hung server would block the login until its deadline. */
  async #login(endpoint: Endpoint): Promise<string | null> {
    if (this.#caller.hasLogin) await this.#caller.probe(endpoint);
    return await this.#caller.token(endpoint);
  }

  #open(endpoint: Endpoint, token: string | null): void {
    const headers = { ...this.#caller.metadata(token), [HAS_LEADER]: "true" };
    const stream = endpoint.channel.bidi(PATH, headers);
    this.#token = token;
    this.#stream = stream;
    this.#fragments = [];
    stream.on("data", (bytes: Buffer) => {
      if (stream === this.#stream) this.#receive(bytes);
    });
    const lost = (error: unknown): void => {
      if (stream === this.#stream) this.#lost(grpcFailure(error, endpoint.url));
    };
    stream.on("error", lost);
    stream.on("end", () => lost(null));
    const request = { ...this.#request, startRevision: this.#next };
    stream.write(encode(writeWatchRequest, { type: "create" as const, request }));
    this.#timer = setInterval(() => this.#check(stream, endpoint), CHECK_MS);
    this.#timer.unref();
  }

  /** A suspended server keeps its connections open, so only a probe detects it. */
  #check(stream: ClientDuplexStream<Buffer, Buffer>, endpoint: Endpoint): void {
    this.#caller.probe(endpoint).catch((failure: CallFailure) => {
      // The server ends the stream itself if it has no leader for longer than an election.
      if (stream === this.#stream && failure.error.code !== "no-leader") this.#lost(failure);
    });
  }

  #receive(bytes: Buffer): void {
    this.#caller.endpoints.answered(this.#endpoint as Endpoint);
    let response: WatchResponse;
    try {
      response = readWatchResponse(new Reader(bytes));
    } catch (error) {
      this.#finish(KvError.is(error) ? error : new KvError("internal", String(error)));
      return;
    }
    if (response.canceled) this.#canceled(response);
    else if (response.created) {
      this.#backoffMs = BACKOFF_MS_MIN;
      this.#reauthorized = false;
      this.#created(response.header);
    } else this.#events(response);
  }

  /** Checks that a resumed watch is still on the same store. */
  #created({ clusterId, revision }: ResponseHeader): void {
    if (this.#wasLost && !this.#resume) {
      const message =
        "the watch was interrupted; list the keys again and watch from the new revision";
      this.#finish(new KvError("compacted", message, { compactRevision: 1 }));
      return;
    }
    if (clusterId !== 0n) {
      if (this.#clusterId !== 0n && clusterId !== this.#clusterId) {
        this.#finish(historyResetError(this.#next - 1));
        return;
      }
      this.#clusterId = clusterId;
    }
    if (this.#next <= 0) this.#next = revision + 1;
    if (revision >= this.#next - 1) this.#reached = true;
    else if (this.#reached) void this.#checkReached(this.#next - 1);
  }

  /** Distinguishes a lagging server from a reset store, using a linearizable read. */
  async #checkReached(reached: number): Promise<void> {
    const stream = this.#stream;
    const endpoint = this.#endpoint as Endpoint;
    const { key } = this.#request;
    // Read a watched key, because the user may not be allowed to read others.
    const range = { key: key.length === 0 ? Uint8Array.of(0) : key, countOnly: true };
    const request = encode(writeRangeRequest, range);
    try {
      const { timeoutMs } = this.#caller;
      const bytes = await this.#caller.authorized(endpoint, { timeoutMs }, (channel, settings) =>
        channel.unary("/etcdserverpb.KV/Range", request, settings),
      );
      const { revision } = readRangeResponse(new Reader(bytes)).header;
      if (stream === this.#stream && revision < reached) this.#finish(historyResetError(reached));
    } catch (thrown) {
      if (stream === this.#stream) this.#lost(asCallFailure(thrown));
    }
  }

  #events(response: WatchResponse): void {
    for (const event of response.events) this.#fragments.push(event);
    if (response.fragment) return;
    const events = this.#fragments;
    this.#fragments = [];
    // While a watcher catches up, the header's revision may be ahead of the delivered events.
    const revision = events.at(-1)?.kv.modRevision ?? response.header.revision;
    if (events.length === 0 && revision < this.#next) return;
    this.#next = Math.max(this.#next, revision + 1);
    this.#reached = true;
    if (events.length === 0 && !this.#progress) return;
    if (!this.#queue.deliver({ revision, events })) this.#stream?.pause();
  }

  #canceled({ compactRevision, cancelReason }: WatchResponse): void {
    if (compactRevision > 0) {
      this.#finish(new KvError("compacted", undefined, { compactRevision }));
      return;
    }
    const failure = grpcFailure({ details: cancelReason }, this.#endpoint?.url ?? "");
    if (LEADER_GONE.test(cancelReason) || this.#renewsLogin(failure)) this.#lost(failure);
    else this.#finish(failure.error);
  }

  #lost(failure: CallFailure): void {
    this.#drop();
    if (this.#queue.done) return;
    this.#wasLost = true;
    if (this.#renewsLogin(failure)) {
      this.#reauthorized = true;
      this.#caller.forget(this.#token);
    } else if (failure.permanent) {
      this.#finish(failure.error);
      return;
    } else this.#caller.endpoints.failed(this.#endpoint as Endpoint);
    this.#timer = setTimeout(() => this.#connect(), this.#backoffMs * (0.5 + Math.random()));
    this.#backoffMs = Math.min(BACKOFF_MS_MAX, this.#backoffMs * 2);
  }

  /** etcd 3.4 reports an expired token as `permission-denied`. */
  #renewsLogin(failure: CallFailure): boolean {
    if (this.#reauthorized || !this.#caller.hasLogin) return false;
    return isStaleLogin(failure) || failure.error.code === "permission-denied";
  }

  #drop(): void {
    clearInterval(this.#timer);
    const stream = this.#stream;
    this.#stream = null;
    if (stream === null) return;
    stream.on("error", () => {});
    stream.cancel();
  }

  #finish(error: KvError | null): void {
    if (this.#queue.done) return;
    this.#queue.end(error);
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#caller.closing.removeEventListener("abort", this.#abort);
    this.#drop();
  }
}

/** Cancel reasons that are temporary, so the watch can be retried. */
const LEADER_GONE = /no leader|lost leader|leader changed|server stopped/i;

function historyResetError(reached: number): KvError {
  const message = `the store was reset or restored after revision ${reached}; list the keys again and watch from the new revision`;
  // The new store's history has not been compacted yet.
  return new KvError("compacted", message, { compactRevision: 1 });
}
