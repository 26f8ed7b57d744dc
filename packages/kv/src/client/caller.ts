import type { Buffer } from "node:buffer";
import { setTimeout as sleep } from "node:timers/promises";
import { KvError } from "../api/errors.js";
import { HAS_LEADER, TOKEN } from "../api/metadata.js";
import { encode, writeRangeRequest } from "../codec/index.js";
import { aborted, letManyListen, unlessAborted } from "./abort.js";
import { asCallFailure, type CallFailure } from "./call-failure.js";
import { type ConnectionTls, TlsSource } from "./connection-tls.js";
import type { Endpoint } from "./endpoints.js";
import { Endpoints } from "./endpoints.js";
import type { CallSettings, GrpcChannel } from "./grpc-channel.js";
import { type Credentials, isStaleLogin, Login } from "./login.js";

/** A server that has answered within this many milliseconds is taken to be alive. */
const FRESH_MS = 500;
const PROBE_TIMEOUT_MS = 700;
/** Between two rounds over all endpoints, doubling, with jitter. */
const BACKOFF_MS_MIN = 25;
const BACKOFF_MS_MAX = 500;
/** The least time that an attempt gets before the next server is asked. */
const ATTEMPT_MS_MIN = 1000;

/** Asks next to nothing, of the server alone: who answers it is alive, but for one that is cut off from its leader. */
const PROBE = encode(writeRangeRequest, {
  key: Uint8Array.of(0),
  countOnly: true,
  serializable: true,
});

/** How a call may be repeated. */
export interface Repeat {
  /** True: on any failure of the server. False: only when it certainly was not executed. */
  readonly idempotent: boolean;
  /**
   * How long a server may take before the next one is asked, milliseconds, and twice as long each time that
   * all were asked. 40 % of what is left, and a second at least, by default.
   */
  readonly attemptMs?: number | undefined;
}

/** What all calls of a client have in common. */
export interface CallerOptions {
  /** Deadline of a call with all its attempts, in milliseconds. */
  readonly timeoutMs: number;
  readonly tls?: ConnectionTls | undefined;
  readonly auth?: Credentials | undefined;
  /** In place of a login: a token that somebody else has had. */
  readonly token?: string | null;
  /** Calls are refused by a member that knows no leader. */
  readonly requireLeader: boolean;
}

/**
 * Makes calls on whichever server is well, by etcd's rules: what can be repeated is tried on
 * the next one until the deadline; a write is repeated only when it certainly was not executed.
 * Since a write to a server that hangs cannot be, one that has not answered anything for half a second
 * is asked for a sign of life first.
 */
export class Caller {
  readonly endpoints: Endpoints;
  readonly timeoutMs: number;
  readonly #closing = new AbortController();
  readonly #login: Pick<Login, "forget" | "token"> | null;
  readonly #requireLeader: boolean;
  readonly #isBorrowing: boolean;

  /** Of these URLs, or through the connections of another caller, which stay that one's. */
  constructor(urls: readonly string[] | Endpoints, options: CallerOptions) {
    const { tls, auth, token = null, timeoutMs, requireLeader } = options;
    this.#isBorrowing = urls instanceof Endpoints;
    this.endpoints =
      urls instanceof Endpoints
        ? urls
        : new Endpoints(urls, tls === undefined ? null : new TlsSource(tls));
    if (auth !== undefined) this.#login = new Login(auth);
    else this.#login = token === null ? null : { token: async () => token, forget: () => {} };
    this.timeoutMs = timeoutMs;
    this.#requireLeader = requireLeader;
    // Every watch listens.
    letManyListen(this.#closing.signal);
  }

  /** Over the same connections, in the name of who has this token. */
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
    const { signal } = options;
    const deadline = performance.now() + this.timeoutMs;
    const tried = new Set<Endpoint>();
    let { attemptMs } = options;
    let before: KvError | undefined;
    const isAborted = (): boolean => signal?.aborted === true;
    for (let backoffMs = BACKOFF_MS_MIN; ; ) {
      this.#checkOpen();
      if (isAborted()) throw aborted(signal, before).error;
      const endpoint = this.next(tried);
      const left = Math.max(1, deadline - performance.now());
      const failure = await this.#attempt(endpoint, left, { ...options, attemptMs }, call);
      if ("value" in failure) return failure.value;
      const { error, unexecuted, permanent } = failure;
      if (error.code === "cancelled" && isAborted()) continue;
      before = error;
      const may = unexecuted || (options.idempotent && error.status === "Unavailable");
      if (permanent || !may || performance.now() >= deadline) throw error;
      tried.add(endpoint);
      if (tried.size < this.endpoints.all.length) continue;
      tried.clear();
      await this.#pause(backoffMs, signal);
      if (performance.now() >= deadline) throw error;
      backoffMs = Math.min(BACKOFF_MS_MAX, backoffMs * 2);
      attemptMs = attemptMs && attemptMs * 2;
    }
  }

  /**
   * Where the next call goes. No call is spent on finding out whether a server that failed is well again:
   * a lost machine would hold it up each time.
   */
  next(tried: ReadonlySet<Endpoint> = new Set()): Endpoint {
    const chosen = this.endpoints.next(tried);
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
    const timeoutMs = options.idempotent && others ? Math.min(left, attemptMs) : left;
    try {
      if (others) await this.#checkAlive(endpoint, options);
      const settings = { timeoutMs, signal };
      const value = await this.authorized(endpoint, settings, call);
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
   * A write cannot be repeated once it was sent: it asks whoever has been silent for a while. A read asks
   * only who has never answered, so that a machine that is not there costs it no more.
   */
  async #checkAlive(
    endpoint: Endpoint,
    { idempotent, attemptMs, signal }: Repeat & { readonly signal?: AbortSignal | undefined },
  ): Promise<void> {
    if (!idempotent) await unlessAborted(this.probe(endpoint), signal);
    else if (endpoint.answeredAt === 0 && attemptMs === undefined) {
      await this.#ask(endpoint, { timeoutMs: PROBE_TIMEOUT_MS, signal });
    }
  }

  /**
   * One call with what it has to carry. A token that is refused is replaced once: what was refused for
   * it was not executed. Rejects with a {@link CallFailure}.
   */
  async authorized<T>(
    endpoint: Endpoint,
    settings: CallSettings,
    call: (channel: GrpcChannel, settings: CallSettings) => Promise<T>,
  ): Promise<T> {
    const { signal } = settings;
    // A login takes its time, and others may wait for the same one.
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

  /** Of the user that the client is; null where it is nobody, or there is no auth. */
  async token(endpoint: Endpoint, timeoutMs: number = this.timeoutMs): Promise<string | null> {
    return this.#login === null ? null : await this.#login.token(endpoint.channel, timeoutMs);
  }

  get hasLogin(): boolean {
    return this.#login !== null;
  }

  /** A token that was refused: the next call gets another. */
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

  /** Resolves when the server is alive; rejects with a {@link CallFailure} of a call that was not made. */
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
      await this.#ask(endpoint, { timeoutMs: PROBE_TIMEOUT_MS, metadata });
    } catch (thrown) {
      throw { ...asCallFailure(thrown), unexecuted: true } satisfies CallFailure;
    }
    this.endpoints.answered(endpoint);
  }

  /** For any answer at all. Rejects with a {@link CallFailure}. */
  async #ask(endpoint: Endpoint, settings: CallSettings): Promise<void> {
    try {
      await endpoint.channel.unary("/etcdserverpb.KV/Range", PROBE, settings);
    } catch (thrown) {
      const failure = asCallFailure(thrown);
      if (failure.endpointDown || settings.signal?.aborted === true) throw failure;
    }
  }

  /** A stream of a single server's: it may take long, but one that gives no sign of life is not waited for. */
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
        await this.#ask(endpoint, { timeoutMs: this.timeoutMs, signal });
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

  /** Of a single server, without repetition. */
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

  #known(url: string): Endpoint {
    this.#checkOpen();
    const endpoint = this.endpoints.all.find((one) => one.url === url);
    if (endpoint !== undefined) return endpoint;
    throw new KvError("unavailable", `${url} is not an endpoint of this client`);
  }

  #checkOpen(): void {
    if (this.closed) throw closed();
  }

  /** A connection that is closed under a call looks like one that was lost. */
  #reason({ error, endpointDown }: CallFailure): KvError {
    return this.closed && endpointDown ? closed() : error;
  }

  async #pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const jittered = ms * (0.5 + Math.random());
    // An abort ends it early, and is told of by who goes on.
    await sleep(jittered, undefined, signal === undefined ? {} : { signal }).catch(() => {});
  }
}

function closed(): KvError {
  return new KvError("cancelled", "the client is closed");
}
