import type { TlsSource } from "./connection-tls.js";
import { parseEndpoint } from "./endpoint-url.js";
import { type ChannelTls, GrpcChannel } from "./grpc-channel.js";
import { ResponseTimes } from "./response-times.js";

const EJECT_MS_MIN = 500;
const EJECT_MS_MAX = 10_000;

/** One server and what is known of its health. */
export class Endpoint {
  readonly url: string;
  /**
   * 0 while healthy. Otherwise the time of the next probe; the endpoint is used only if all others
   * are down too.
   */
  downUntil: number;
  ejectMs: number;
  /** Time of the last response, from `performance.now()`. 0 if none, or after a failure. */
  answeredAt: number;
  /** The probe in progress, shared by concurrent calls. */
  probing: Promise<void> | null;
  readonly #address: string;
  readonly #tls: TlsSource | null;
  readonly #pingTimeoutMs: number | undefined;
  #channel: GrpcChannel;
  #channelTls: ChannelTls | null;

  constructor(url: string, tls: TlsSource | null, pingTimeoutMs?: number) {
    this.#pingTimeoutMs = pingTimeoutMs;
    this.url = url;
    this.downUntil = 0;
    this.ejectMs = EJECT_MS_MIN;
    this.answeredAt = 0;
    this.probing = null;
    const { address, secure: given } = parseEndpoint(url);
    const secure = given ?? tls !== null;
    this.#address = address;
    this.#tls = secure ? tls : null;
    this.#channelTls = this.#tls?.current ?? (secure ? {} : null);
    this.#channel = new GrpcChannel(address, this.#channelTls, pingTimeoutMs);
  }

  /** The channel is recreated when the TLS files change. Calls on the old one continue. */
  get channel(): GrpcChannel {
    const tls = this.#tls?.current;
    if (tls !== undefined && tls !== this.#channelTls) {
      this.#channel.close();
      this.#channelTls = tls;
      this.#channel = new GrpcChannel(this.#address, tls, this.#pingTimeoutMs);
    }
    return this.#channel;
  }

  close(): void {
    this.#channel.close();
  }
}

/** A client's servers, used round-robin. A failed one is skipped until it responds again. */
export class Endpoints {
  readonly responseTimes: ResponseTimes = new ResponseTimes();
  readonly #tls: TlsSource | null;
  readonly #pingTimeoutMs: number | undefined;
  #all: readonly Endpoint[];
  #turn: number;

  constructor(urls: readonly string[], tls: TlsSource | null = null, pingTimeoutMs?: number) {
    this.#pingTimeoutMs = pingTimeoutMs;
    this.#tls = tls;
    this.#all = urls.map((url) => new Endpoint(url, tls, pingTimeoutMs));
    // A random start spreads clients that start together across the servers.
    this.#turn = Math.floor(Math.random() * urls.length);
  }

  get all(): readonly Endpoint[] {
    return this.#all;
  }

  /** Replaces the list. Remaining endpoints keep their state, and calls in progress continue. */
  replace(urls: readonly string[]): void {
    const before = this.#all;
    this.#all = urls.map((url) => {
      return (
        before.find((endpoint) => endpoint.url === url) ??
        new Endpoint(url, this.#tls, this.#pingTimeoutMs)
      );
    });
    for (const endpoint of before) if (!this.#all.includes(endpoint)) endpoint.close();
  }

  /** Returns the next healthy endpoint not in `tried`, or else the one due for a probe first. */
  next(tried: ReadonlySet<Endpoint>, preferredUrl?: string): Endpoint {
    const preferred = this.all.find(({ url }) => url === preferredUrl);
    if (preferred?.downUntil === 0 && !tried.has(preferred)) return preferred;

    let best: Endpoint | undefined;
    for (let i = 0; i < this.all.length; i++) {
      const endpoint = this.all[(this.#turn + i) % this.all.length] as Endpoint;
      if (tried.has(endpoint) && tried.size < this.all.length) continue;
      if (endpoint.downUntil === 0) {
        this.#turn = (this.#turn + i + 1) % this.all.length;
        return endpoint;
      }
      if (best === undefined || endpoint.downUntil < best.downUntil) best = endpoint;
    }
    return best as Endpoint;
  }

  /** Returns the failed endpoints that are due for a probe. */
  due(): readonly Endpoint[] {
    const now = performance.now();
    return this.#all.filter(({ downUntil }) => downUntil > 0 && downUntil <= now);
  }

  answered(endpoint: Endpoint): void {
    endpoint.answeredAt = performance.now();
    endpoint.downUntil = 0;
    endpoint.ejectMs = EJECT_MS_MIN;
  }

  /** Ejects the endpoint for 0.5 s, doubling with each failure up to 10 s. */
  failed(endpoint: Endpoint): void {
    endpoint.answeredAt = 0;
    const now = performance.now();
    // Concurrent failures count as one.
    if (endpoint.downUntil > now) return;
    endpoint.downUntil = now + endpoint.ejectMs;
    endpoint.ejectMs = Math.min(EJECT_MS_MAX, endpoint.ejectMs * 2);
  }

  close(): void {
    for (const endpoint of this.#all) endpoint.close();
  }
}
