import type { Buffer } from "node:buffer";
import { setTimeout as sleep } from "node:timers/promises";
import { KvError } from "../api/errors.js";
import { HAS_LEADER, TOKEN } from "../api/metadata.js";
import { encode, writeRangeRequest } from "../codec/index.js";
import { aborted, allowManyListeners, unlessAborted } from "./abort.js";
import { asCallFailure, type CallFailure } from "./call-failure.js";
import { type ConnectionTls, TlsSource } from "./connection-tls.js";
import type { Endpoint } from "./endpoints.js";
import { Endpoints } from "./endpoints.js";
import type { CallSettings, GrpcChannel } from "./grpc-channel.js";
import { type Credentials, isStaleLogin, Login } from "./login.js";

/** A server that has answered within this many milliseconds is taken to be alive. */
const FRESH_MS = 500;
const PROBE_TIMEOUT_MS = 700;
/** Backoff between rounds over all endpoints. It doubles, with jitter. */
const BACKOFF_MS_MIN = 25;
const BACKOFF_MS_MAX = 500;
/** Minimum time for an attempt before the next server is tried. */
const ATTEMPT_MS_MIN = 1000;
/** Slow responses stretch an attempt to at most this part of a call's deadline. */
const ATTEMPT_SHARE_MAX = 0.6;

/**
 * A minimal serializable read, used as a health check. Any response shows that the server is alive,
 * except a "no leader" error.
 */
const PROBE = encode(writeRangeRequest, {
  key: Uint8Array.of(0),
  countOnly: true,
  serializable: true,
});

/** The retry policy of a call. */
export interface Repeat {
  /** If true, retry on any server failure. If false, only if it certainly was not executed. */
  readonly idempotent: boolean;
  /**
   * Timeout per attempt in milliseconds, doubled after each round over all servers. The default is
   * 40% of the remaining time, and at least one second.
   */
  readonly attemptMs?: number | undefined;
  /** Replaces the client's deadline for this call, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** Begins with the server that answered the last such call, while that one is healthy. */
  readonly sticky?: boolean;
}

/** Settings shared by all calls of a client. */
export interface CallerOptions {
  /** Deadline of a call with all its attempts, in milliseconds. */
  readonly timeoutMs: number;
  readonly pingTimeoutMs?: number | undefined;
  readonly tls?: ConnectionTls | undefined;
  readonly auth?: Credentials | undefined;
  /** An existing token to use instead of logging in. */
  readonly token?: string | null;
  /** If true, a member without a leader rejects calls. */
  readonly requireLeader: boolean;
}

/**
 * Sends calls to healthy servers, with etcd's retry rules. An idempotent call is retried on the
 * next server until the deadline. A write is retried only if it certainly was not executed. A write
 * to a hung server therefore cannot be retried, so a server that has been silent for half a second
 * is probed first.
 */
export class Caller {
  readonly endpoints: Endpoints;
  readonly timeoutMs: number;
  readonly #closing = new AbortController();
  readonly #login: Pick<Login, "forget" | "token"> | null;
  readonly #requireLeader: boolean;
  readonly #isBorrowing: boolean;
  #stickyUrl: string | undefined;

  /** Connects to the URLs, or borrows another caller's endpoints without owning them. */
  constructor(urls: readonly string[] | Endpoints, options: CallerOptions) {
    const { tls, auth, token = null, timeoutMs, requireLeader } = options;
    this.#isBorrowing = urls instanceof Endpoints;
    this.endpoints =
      urls instanceof Endpoints
        ? urls
        : new Endpoints(urls, tls === undefined ? null : new TlsSource(tls), options.pingTimeoutMs);
    if (auth !== undefined) this.#login = new Login(auth);
    else this.#login = token === null ? null : { token: async () => token, forget: () => {} };
    this.timeoutMs = timeoutMs;
    this.#requireLeader = requireLeader;
    // Every watch adds a listener.
    allowManyListeners(this.#closing.signal);
  }

  /** Returns a caller that shares these connections and authenticates with `token`. */
  withToken(token: string | null): Caller {
    const { timeoutMs } = this;
    return new Caller(this.endpoints, { timeoutMs, token, requireLeader: this.#requireLeader });
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  async unary(
    path: string,
    request: Buffer,
    options: Repeat & { readonly signal?: AbortSignal | undefined },
  ): Promise<Buffer> {
    return await this.run(options, (channel, settings) => channel.unary(path, request, settings));
  }

  /** Rejects with KvError. */
  async run<T>(
    options: Repeat & { readonly signal?: AbortSignal | undefined },
    call: (channel: GrpcChannel, settings: CallSettings) => Promise<T>,
  ): Promise<T> {
    const { signal, timeoutMs = this.timeoutMs } = options;
    const deadline = performance.now() + timeoutMs;
    const tried = new Set<Endpoint>();
    let { attemptMs } = options;
    let before: KvError | undefined;
    const isAborted = (): boolean => signal?.aborted === true;
    for (let backoffMs = BACKOFF_MS_MIN; ;) {
      this.#checkOpen();
      if (isAborted()) throw aborted(signal, before).error;
      const endpoint = this.next(tried, options.sticky ? this.#stickyUrl : undefined);
      const left = Math.max(1, deadline - performance.now());
      const failure = await this.#attempt(endpoint, left, { ...options, attemptMs }, call);
      if ("value" in failure) {
        if (options.sticky) this.#stickyUrl = endpoint.url;
        return failure.value;
      }

      const { error, unexecuted, permanent } = failure;
      if (error.code === "cancelled" && isAborted()) continue;
      before = error;
      const may = unexecuted || (options.idempotent && error.status === "Unavailable");
      if (permanent || !may || performance.now() >= deadline) throw error;
      tried.add(endpoint);
      if (tried.size < this.endpoints.all.length) continue;
      tried.clear();
      // If no server has answered in time, they are more likely slow than down.
      if (error.code === "timeout") {
        const missedMs = this.#limitMs(attemptMs ?? PROBE_TIMEOUT_MS, timeoutMs);
        this.endpoints.responseTimes.note(missedMs, performance.now());
      }
      await this.#pause(backoffMs, signal);
      if (performance.now() >= deadline) throw error;
      backoffMs = Math.min(BACKOFF_MS_MAX, backoffMs * 2);
      attemptMs = attemptMs && attemptMs * 2;
    }
  }

  /**
   * Picks the endpoint for the next call. Failed endpoints are probed in the background, because
   * testing them with real calls would delay a call each time a machine is still down.
   */
  next(tried: ReadonlySet<Endpoint> = new Set(), preferredUrl?: string): Endpoint {
    const chosen = this.endpoints.next(tried, preferredUrl);
    for (const endpoint of this.endpoints.due()) {
      if (endpoint !== chosen) this.probe(endpoint).catch(() => this.endpoints.failed(endpoint));
    }
    return chosen;
  }

  async #attempt<T>(
    endpoint: Endpoint,
    left: number,
    options: Repeat & { readonly signal?: AbortSignal | undefined },
    call: (channel: GrpcChannel, settings: CallSettings) => Promise<T>,
  ): Promise<{ readonly value: T } | CallFailure> {
    const { signal } = options;
    const others = this.endpoints.all.length > 1;
    const { attemptMs = Math.max(ATTEMPT_MS_MIN, left * 0.4) } = options;
    const limitMs = this.#limitMs(attemptMs, options.timeoutMs);
    const timeoutMs = options.idempotent && others ? Math.min(left, limitMs) : left;
    try {
      if (others) await this.#checkAlive(endpoint, options);
      const settings = { timeoutMs, signal };
      const began = performance.now();
      const value = await this.authorized(endpoint, settings, call);
      if (options.attemptMs !== undefined) this.#noteResponse(began, timeoutMs);
      this.endpoints.answered(endpoint);
      return { value };
    } catch (thrown) {
      const failure = asCallFailure(thrown);
      if (failure.endpointDown) this.endpoints.failed(endpoint);
      else if (failure.error.code !== "cancelled") this.endpoints.answered(endpoint);
      return failure;
    }
  }

  /**
   * Probes before an attempt. A write cannot be retried once sent, so it probes any server that has
   * been silent recently. A read probes only a server that has not yet responded, so that an
   * unreachable machine costs it only the probe timeout.
   */
  async #checkAlive(
    endpoint: Endpoint,
    { idempotent, attemptMs, signal }: Repeat & { readonly signal?: AbortSignal | undefined },
  ): Promise<void> {
    if (!idempotent) await unlessAborted(this.probe(endpoint), signal);
    else if (endpoint.answeredAt === 0 && attemptMs === undefined) {
      await this.#sendProbe(endpoint, { timeoutMs: this.#limitMs(PROBE_TIMEOUT_MS), signal });
    }
  }

  /**
   * Makes one call with its metadata. If the token is rejected, the call was not executed, so it is
   * retried once with a new token. Rejects with a {@link CallFailure}.
   */
  async authorized<T>(
    endpoint: Endpoint,
    settings: CallSettings,
    call: (channel: GrpcChannel, settings: CallSettings) => Promise<T>,
  ): Promise<T> {
    const { signal } = settings;
    // A login is slow, and other calls may be waiting for the same one.
    const loginMs = Math.max(settings.timeoutMs, ATTEMPT_MS_MIN);
    const token = await unlessAborted(this.token(endpoint, loginMs), signal);
    try {
      return await call(endpoint.channel, { ...settings, metadata: this.metadata(token) });
    } catch (thrown) {
      if (this.#login === null || !isStaleLogin(asCallFailure(thrown))) throw thrown;
      this.forget(token);
      const renewed = await unlessAborted(this.token(endpoint, loginMs), signal);
      return await call(endpoint.channel, { ...settings, metadata: this.metadata(renewed) });
    }
  }

  /** Returns the client's token, or null if it has no credentials or authentication is off. */
  async token(endpoint: Endpoint, timeoutMs: number = this.timeoutMs): Promise<string | null> {
    return this.#login === null ? null : await this.#login.token(endpoint.channel, timeoutMs);
  }

  get hasLogin(): boolean {
    return this.#login !== null;
  }

  /** Discards a rejected token, so that the next call logs in again. */
  forget(token: string | null): void {
    this.#login?.forget(token);
  }

  /** Headers of a call. */
  metadata(token: string | null): Readonly<Record<string, string>> {
    return {
      ...(token === null ? {} : { [TOKEN]: token }),
      ...(this.#requireLeader ? { [HAS_LEADER]: "true" } : {}),
    };
  }

  /** Resolves if the server is alive. Rejects with a {@link CallFailure} marked as unexecuted. */
  async probe(endpoint: Endpoint): Promise<void> {
    if (performance.now() - endpoint.answeredAt < FRESH_MS) return;
    endpoint.probing ??= this.#probe(endpoint).finally(() => {
      endpoint.probing = null;
    });
    await endpoint.probing;
  }

  async #probe(endpoint: Endpoint): Promise<void> {
    try {
      const metadata = { [HAS_LEADER]: "true" };
      await this.#sendProbe(endpoint, { timeoutMs: this.#limitMs(PROBE_TIMEOUT_MS), metadata });
    } catch (thrown) {
      throw { ...asCallFailure(thrown), unexecuted: true } satisfies CallFailure;
    }
    this.endpoints.answered(endpoint);
  }

  /** Sends the probe and accepts any response. Rejects with a {@link CallFailure}. */
  async #sendProbe(endpoint: Endpoint, settings: CallSettings): Promise<void> {
    try {
      await endpoint.channel.unary("/etcdserverpb.KV/Range", PROBE, settings);
    } catch (thrown) {
      const failure = asCallFailure(thrown);
      if (failure.endpointDown || settings.signal?.aborted === true) throw failure;
    }
  }

  /** Streams from one server. The stream has no deadline, so the server is probed first. */
  async *streamAt(
    url: string,
    path: string,
    request: Buffer,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Buffer, void, undefined> {
    const endpoint = this.#known(url);
    let again = this.hasLogin;
    for (;;) {
      let token: string | null = null;
      try {
        await this.#sendProbe(endpoint, { timeoutMs: this.timeoutMs, signal });
        token = await unlessAborted(this.token(endpoint), signal);
        const settings = { signal, metadata: this.metadata(token) };
        for await (const message of endpoint.channel.receive(path, request, settings)) {
          again = false;
          yield message;
        }
        return;
      } catch (thrown) {
        const failure = asCallFailure(thrown);
        if (!again || !isStaleLogin(failure)) throw this.#reason(failure);
        again = false;
        this.forget(token);
      }
    }
  }

  /** Calls one server, without failover. */
  async at(url: string, path: string, request: Buffer, signal?: AbortSignal): Promise<Buffer> {
    const endpoint = this.#known(url);
    try {
      const settings = { timeoutMs: this.timeoutMs, signal };
      return await this.authorized(endpoint, settings, (channel, carried) =>
        channel.unary(path, request, carried),
      );
    } catch (thrown) {
      throw this.#reason(asCallFailure(thrown));
    }
  }

  close(): void {
    this.#closing.abort();
    if (!this.#isBorrowing) this.endpoints.close();
  }

  /** Aborted when the client is closed. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** One hung server must leave time for another. */
  #limitMs(usualMs: number, callMs: number = this.timeoutMs): number {
    const stretchedMs = this.endpoints.responseTimes.limitMs(usualMs, performance.now());
    return Math.max(usualMs, Math.min(stretchedMs, Math.ceil(callMs * ATTEMPT_SHARE_MAX)));
  }

  /** A response beyond its time limit only shows that this process has stalled. */
  #noteResponse(began: number, timeoutMs: number): void {
    const now = performance.now();
    this.endpoints.responseTimes.note(Math.min(now - began, timeoutMs), now);
  }

  #known(url: string): Endpoint {
    this.#checkOpen();
    const endpoint = this.endpoints.all.find((one) => one.url === url);
    if (endpoint !== undefined) return endpoint;
    throw new KvError("unavailable", `${url} is not an endpoint of this client`);
  }

  #checkOpen(): void {
    if (this.closed) throw closedError();
  }

  /** Closing the client during a call looks like a lost connection. Report it as a close. */
  #reason({ error, endpointDown }: CallFailure): KvError {
    return this.closed && endpointDown ? closedError() : error;
  }

  async #pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const jittered = ms * (0.5 + Math.random());
    // An abort ends the pause early. The retry loop then reports it.
    await sleep(jittered, undefined, signal === undefined ? {} : { signal }).catch(() => {});
  }
}

function closedError(): KvError {
  return new KvError("cancelled", "the client is closed");
}
