import type { Buffer } from "node:buffer";
import { grpcServerName } from "@flotilla/internal/server-name";
import type { ChannelOptions, ClientDuplexStream, ServiceError } from "@grpc/grpc-js";
import { Client, connectivityState, credentials, Metadata } from "@grpc/grpc-js";
import { KvError } from "../api/errors.js";
import { aborted } from "./abort.js";
import { type CallFailure, grpcFailure } from "./call-failure.js";

/** Settings for one call. */
export interface CallSettings {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly metadata?: Readonly<Record<string, string>>;
}

/**
 * Idle time before an active connection is pinged. etcd disconnects clients that ping more often
 * than every 5 s.
 */
const KEEPALIVE_MS = 6000;
const PING_TIMEOUT_MS = 2000;
/**
 * A client that has had no connection for this long is replaced. gRPC sets no limit on connecting, and
 * the kernel doubles the pause between unanswered SYNs up to a minute. A client that allows more time
 * for a ping does so for a handshake too.
 */
const DIAL_MS = 5000;

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])(:\d+)?$|^unix:/;

const identity = (bytes: Buffer): Buffer => bytes;

/** TLS settings in PEM: the CA that verifies the server, and an optional client certificate. */
export interface ChannelTls {
  /** The system's CAs by default. */
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** The name to expect in the server's certificate, instead of the host. */
  readonly serverName?: string;
  /** Accepts any certificate. Traffic is encrypted, but the server is not authenticated. */
  readonly insecureSkipVerify?: boolean;
}

function newClient(address: string, tls: ChannelTls | null, options: ChannelOptions): Client {
  if (tls === null) return new Client(address, credentials.createInsecure(), options);

  const name = grpcServerName(address, tls.serverName);
  const verify = tls.insecureSkipVerify === true ? { rejectUnauthorized: false } : name.verify;
  const secure = credentials.createSsl(tls.ca ?? null, tls.key ?? null, tls.cert ?? null, verify);
  return new Client(address, secure, { ...options, ...name.channel });
}

/** One server's connection: raw bytes over grpc-js. */
export class GrpcChannel {
  readonly address: string;
  readonly #tls: ChannelTls | null;
  readonly #pingTimeoutMs: number;
  #client: Client;
  /** Since when calls have found the client without a connection, by `performance.now()`. */
  #dialingSince: number | undefined;
  #isClosed = false;
  readonly #closeListeners = new Set<() => void>();

  /** Uses plaintext if `tls` is null. */
  constructor(
    address: string,
    tls: ChannelTls | null = null,
    pingTimeoutMs: number = PING_TIMEOUT_MS,
  ) {
    this.#pingTimeoutMs = pingTimeoutMs;
    this.address = address;
    this.#tls = tls;
    this.#client = this.#connect();
  }

  #connect(): Client {
    const { address } = this;
    return newClient(address, this.#tls, {
      "grpc.keepalive_time_ms": KEEPALIVE_MS,
      "grpc.keepalive_timeout_ms": this.#pingTimeoutMs,
      "grpc.initial_reconnect_backoff_ms": 200,
      "grpc.max_reconnect_backoff_ms": 2000,
      "grpc.max_receive_message_length": -1,
      "grpc.max_send_message_length": -1,
      // `Caller` handles retries, because it knows which calls are idempotent.
      "grpc.enable_retries": 0,
      // As in Go, loopback connections bypass the HTTP proxy.
      ...(LOOPBACK.test(address) ? { "grpc.enable_http_proxy": 0 } : {}),
      // Clients of two stores in one process share nothing.
      "grpc.use_local_subchannel_pool": 1,
    });
  }

  /** Throws if the endpoint or its certificates were replaced while the call was waiting. */
  get #open(): Client {
    if (!this.#isClosed) return this.#redialed();
    const error = new KvError("unavailable", `the connection to ${this.address} was closed`);
    throw { error, unexecuted: true, endpointDown: true, permanent: false } satisfies CallFailure;
  }

  #redialed(): Client {
    const state = this.#client.getChannel().getConnectivityState(false);
    if (state === connectivityState.READY || state === connectivityState.IDLE) {
      this.#dialingSince = undefined;
      return this.#client;
    }
    this.#dialingSince ??= performance.now();
    if (performance.now() - this.#dialingSince < Math.max(DIAL_MS, 1.5 * this.#pingTimeoutMs))
      return this.#client;
    this.#dialingSince = undefined;
    this.#client.close();
    this.#client = this.#connect();
    return this.#client;
  }

  /** Rejects with a {@link CallFailure}. */
  unary(path: string, request: Buffer, settings: CallSettings): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const { signal } = settings;
      if (signal?.aborted === true) {
        reject(aborted(signal));
        return;
      }
      const deadline = Date.now() + settings.timeoutMs;
      const call = this.#open.makeUnaryRequest(
        path,
        identity,
        identity,
        request,
        toMetadata(settings.metadata),
        { deadline },
        (error: ServiceError | null, response?: Buffer) => {
          signal?.removeEventListener("abort", cancel);
          if (error === null && response !== undefined) resolve(response);
          else if (signal?.aborted === true) reject(aborted(signal));
          else reject(grpcFailure(error, this.address));
        },
      );
      const cancel = (): void => call.cancel();
      signal?.addEventListener("abort", cancel, { once: true });
    });
  }

  /** Throws a {@link CallFailure} when the channel is closed. */
  bidi(
    path: string,
    metadata?: Readonly<Record<string, string>>,
  ): ClientDuplexStream<Buffer, Buffer> {
    return this.#open.makeBidiStreamRequest(path, identity, identity, toMetadata(metadata), {});
  }

  /** Yields the messages of a server stream, without a deadline. Throws a {@link CallFailure}. */
  async *receive(
    path: string,
    request: Buffer,
    settings: Omit<CallSettings, "timeoutMs">,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { signal } = settings;
    const isAborted = (): boolean => signal?.aborted === true;
    if (isAborted()) throw aborted(signal);
    const metadata = toMetadata(settings.metadata);
    const call = this.#open.makeServerStreamRequest(path, identity, identity, request, metadata);
    const cancel = (): void => call.cancel();
    signal?.addEventListener("abort", cancel, { once: true });
    try {
      yield* call as AsyncIterable<Buffer>;
    } catch (error) {
      throw isAborted() ? aborted(signal) : grpcFailure(error, this.address);
    } finally {
      signal?.removeEventListener("abort", cancel);
      call.cancel();
    }
  }

  /** Calls `listener` when the channel is closed. Returns an unsubscribe function. */
  onClose(listener: () => void): () => void {
    this.#closeListeners.add(listener);
    return () => this.#closeListeners.delete(listener);
  }

  /** Calls that were already sent continue. */
  close(): void {
    this.#isClosed = true;
    for (const listener of this.#closeListeners) listener();
    this.#client.close();
  }
}

function toMetadata(fields: Readonly<Record<string, string>> | undefined): Metadata {
  const metadata = new Metadata();
  if (fields !== undefined) {
    for (const [name, value] of Object.entries(fields)) metadata.set(name, value);
  }
  return metadata;
}
