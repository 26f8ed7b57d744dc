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
import { letManyListen } from "./abort.js";
import { asCallFailure, type CallFailure, grpcFailure } from "./call-failure.js";
import type { Caller } from "./caller.js";
import type { Endpoint } from "./endpoints.js";
import type { BytesLike, WatchBatch, WatchOptions } from "./key-value.js";
import { toInterval } from "./keys.js";
import { isStaleLogin } from "./login.js";
import { WatchQueue } from "./watch-queue.js";

/** Between two looks at whether a silent server still lives, in milliseconds. */
const CHECK_MS = 2000;
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 2000;

const PATH = "/etcdserverpb.Watch/Watch";

/**
 * A watch over the network as an async iterator. When its server goes away, hangs or loses its
 * leader, it goes on at another one from the revision after the last that was delivered. Where the store
 * has begun anew meanwhile there is no such place, and it ends with `compacted`.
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
  /** First revision that was not delivered; 0 until the first server has told where "now" is. */
  #next: number;
  /** The store has been at the revision before `#next`: that is none of the future, asked for by the user. */
  #reached = false;
  /** 0 until a server has told it; a proxy may not know it. */
  #clusterId = 0n;
  #fragments: WatchEvent[] = [];
  #stream: ClientDuplexStream<Buffer, Buffer> | null = null;
  #endpoint: Endpoint | null = null;
  #token: string | null = null;
  /** Another token was asked for since the watch last stood: a second refusal is meant. */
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
      // Asked for in any case: after a long silence another server may have compacted what was never missed.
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
      if (options.signal !== undefined) letManyListen(options.signal);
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

  /** A server that hangs would hold up the login until its deadline: a sign of life is had first. */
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

  /** A server that was stopped keeps its connections: only asking it shows that it is gone. */
  #check(stream: ClientDuplexStream<Buffer, Buffer>, endpoint: Endpoint): void {
    this.#caller.probe(endpoint).catch((failure: CallFailure) => {
      // Where there is no leader for longer than an election the server ends the stream itself.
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

  /** A watch can go on only in the store that it was in. */
  #created({ clusterId, revision }: ResponseHeader): void {
    if (this.#wasLost && !this.#resume) {
      const message =
        "the watch was interrupted; list the keys again and watch from the new revision";
      this.#finish(new KvError("compacted", message, { compactRevision: 1 }));
      return;
    }
    if (clusterId !== 0n) {
      if (this.#clusterId !== 0n && clusterId !== this.#clusterId) {
        this.#finish(begunAnew(this.#next - 1));
        return;
      }
      this.#clusterId = clusterId;
    }
    if (this.#next <= 0) this.#next = revision + 1;
    if (revision >= this.#next - 1) this.#reached = true;
    else if (this.#reached) void this.#checkReached(this.#next - 1);
  }

  /** The server may merely be behind the others: what it says once it has asked them counts. */
  async #checkReached(reached: number): Promise<void> {
    const stream = this.#stream;
    const endpoint = this.#endpoint as Endpoint;
    const { key } = this.#request;
    // Of a key that is watched: others the user may not be allowed to read.
    const range = { key: key.length === 0 ? Uint8Array.of(0) : key, countOnly: true };
    const request = encode(writeRangeRequest, range);
    try {
      const { timeoutMs } = this.#caller;
      const bytes = await this.#caller.authorized(endpoint, { timeoutMs }, (channel, settings) =>
        channel.unary("/etcdserverpb.KV/Range", request, settings),
      );
      const { revision } = readRangeResponse(new Reader(bytes)).header;
      if (stream === this.#stream && revision < reached) this.#finish(begunAnew(reached));
    } catch (thrown) {
      if (stream === this.#stream) this.#lost(asCallFailure(thrown));
    }
  }

  #events(response: WatchResponse): void {
    for (const event of response.events) this.#fragments.push(event);
    if (response.fragment) return;
    const events = this.#fragments;
    this.#fragments = [];
    // The header may tell of a newer revision than a watcher that catches up was given yet.
    const revision = events.at(-1)?.kv.modRevision ?? response.header.revision;
    if (events.length === 0 && revision < this.#next) return;
    this.#next = Math.max(this.#next, revision + 1);
    this.#reached = true;
    if (events.length === 0 && !this.#progress) return;
    if (!this.#queue.give({ revision, events })) this.#stream?.pause();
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

  /** etcd 3.4 tells of a token that is no more as of a permission that is not there. */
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

/** Reasons of a cancellation that another server, or the same one later, does not give. */
const LEADER_GONE = /no leader|lost leader|leader changed|server stopped/i;

function begunAnew(reached: number): KvError {
  const message = `the store was reset or restored after revision ${reached}; list the keys again and watch from the new revision`;
  // Its history is whole: nobody has compacted it yet.
  return new KvError("compacted", message, { compactRevision: 1 });
}
