import type { RemoteInfo } from "node:dgram";
import { once } from "node:events";
import { isIP, type Socket } from "node:net";
import { sleep } from "@flotilla/internal";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { DiscoveryError } from "../errors.js";
import type { KeyValue } from "../key-value.js";
import { DEFAULT_DOMAIN, DEFAULT_DOMAIN_ALIAS, domainPrefix, labels } from "../keys.js";
import { DNS_SERVER_OPTIONS } from "../known-options.js";
import { checkStore } from "../store/check-store.js";
import { RecordCache } from "../store/record-cache.js";
import { Forwarder } from "./forwarder.js";
import { type Listeners, listen } from "./listen.js";
import { answerRecursively } from "./recursion.js";
import { answer, decodeQuery, encodeReply, type ResponderState } from "./respond.js";
import { serveConnection } from "./tcp-connection.js";
import { Zone } from "./zone.js";

const NEGATIVE_TTL_SECONDS = 5;
const CONNECTIONS_MAX = 1_024;
const IDLE_MS = 10_000;
/**
 * How long startup waits for the records. After that, the server answers SERVFAIL until they load.
 */
const FIRST_LIST_MS = 2_000;

/** Options of {@link startDnsServer}. */
export interface DnsServerOptions {
  /** "127.0.0.1" by default. */
  readonly host?: string;
  /** The default, 0, picks a port that is free for both UDP and TCP. */
  readonly port?: number;
  /** "flotilla.local" by default, whose records are also served as "flotilla.internal". */
  readonly domain?: string;
  /**
   * Upstream resolvers (`IP` or `IP:PORT`) for all other names. Only queries from private addresses
   * are forwarded. Without this option, other names are refused.
   */
  readonly forward?: readonly string[];
  /** TTL of negative answers in seconds; 5 by default. */
  readonly negativeTtlSeconds?: number;
  /**
   * Maximum number of open TCP connections; 1,024 by default. Further ones are closed immediately.
   */
  readonly connectionsMax?: number;
  /** Idle timeout of TCP connections in milliseconds; 10,000 by default. */
  readonly idleMs?: number;
}

/** A running DNS server. `close` (or `await using`) frees the port and stops the watch. */
export interface DnsServer extends AsyncDisposable {
  readonly host: string;
  readonly port: number;
  readonly domain: string;
  /** False while the store is unavailable and the last known records are served. */
  readonly current: boolean;
  /** The number of TCP connections and forwarded queries that a limit has turned away. */
  readonly dropped: number;
  close(): Promise<void>;
}

/**
 * Serves the registered services over UDP and TCP, with SkyDNS's layout and wildcards. It answers
 * A, AAAA, SRV and TXT queries for a service, such as `web.flotilla.internal`, or for one instance.
 * Answers come from a cache that a watch keeps current; a query never reads the store.
 *
 * @throws DiscoveryError "address-in-use", "listen-failed", "invalid-argument"
 * @example
 * ```ts
 * await using dns = await startDnsServer(store, { host: "127.0.0.1", port: 5353 });
 * // dig @127.0.0.1 -p 5353 web.flotilla.internal SRV
 * ```
 */
export async function startDnsServer(
  store: KeyValue,
  options: DnsServerOptions = {},
): Promise<DnsServer> {
  warnOfUnknownOptions("startDnsServer", options, DNS_SERVER_OPTIONS);
  checkStore(store);
  const { host = "127.0.0.1", port = 0 } = options;
  const domain = labels(options.domain ?? DEFAULT_DOMAIN, "domain").join(".");
  if (isIP(host) === 0) {
    throw new DiscoveryError(
      "invalid-argument",
      `Cannot listen on "${host}": it is not an IP address.`,
    );
  }
  const forwarder = new Forwarder(options.forward ?? []);
  const listeners = await listen(host, port);
  const server = new CachedDnsServer(store, { ...options, host, domain }, listeners, forwarder);
  await server.firstList();
  return server;
}

class CachedDnsServer implements DnsServer {
  readonly host: string;
  readonly port: number;
  readonly domain: string;
  readonly #domains: readonly string[];
  readonly #negativeTtl: number;
  readonly #listeners: Listeners;
  readonly #forwarder: Forwarder;
  readonly #cache: RecordCache;
  readonly #prefix: string;
  readonly #connections = new Set<Socket>();
  readonly #started = new AbortController();
  #zone: Zone | undefined;
  #rotation = 0;
  #droppedConnections = 0;
  #closing: Promise<void> | undefined;

  constructor(
    store: KeyValue,
    options: DnsServerOptions & { readonly host: string; readonly domain: string },
    listeners: Listeners,
    forwarder: Forwarder,
  ) {
    this.host = options.host;
    this.port = listeners.port;
    this.domain = options.domain;
    this.#domains = [
      this.domain,
      ...(this.domain === DEFAULT_DOMAIN ? [DEFAULT_DOMAIN_ALIAS] : []),
    ];
    this.#negativeTtl = options.negativeTtlSeconds ?? NEGATIVE_TTL_SECONDS;
    this.#listeners = listeners;
    this.#forwarder = forwarder;
    this.#prefix = domainPrefix(options.domain);
    this.#cache = new RecordCache(store, this.#prefix, () => this.#changed());
    this.#serveUdp();
    this.#serveTcp(options.connectionsMax ?? CONNECTIONS_MAX, options.idleMs ?? IDLE_MS);
  }

  get current(): boolean {
    return this.#cache.current;
  }

  get dropped(): number {
    return this.#droppedConnections + this.#forwarder.dropped;
  }

  async firstList(): Promise<void> {
    await sleep(FIRST_LIST_MS, this.#started.signal);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { udp, tcp } = this.#listeners;
    const closed = [once(udp, "close"), once(tcp, "close")];
    udp.close();
    tcp.close();
    for (const socket of this.#connections) socket.destroy();
    await Promise.all([...closed, this.#cache[Symbol.asyncDispose]()]);
  }

  #changed(): void {
    // The next query rebuilds the zone, so a burst of changes costs one rebuild.
    this.#zone = undefined;
    if (this.#cache.listed) this.#started.abort();
  }

  #serveUdp(): void {
    const { udp } = this.#listeners;
    udp.on("message", async (message: Buffer, from: RemoteInfo) => {
      const answer = await this.#respond(message, "udp", from.address);
      // Ignore send errors, such as a full buffer. DNS clients expect UDP to lose datagrams.
      if (answer !== undefined && this.#closing === undefined) {
        udp.send(answer, from.port, from.address, () => {});
      }
    });
    // Once the socket is bound, an error affects only one datagram.
    udp.on("error", () => {});
  }

  #serveTcp(connectionsMax: number, idleMs: number): void {
    const { tcp } = this.#listeners;
    tcp.maxConnections = connectionsMax;
    tcp.on("drop", () => this.#droppedConnections++);
    tcp.on("connection", (socket) => {
      this.#connections.add(socket);
      socket.on("close", () => this.#connections.delete(socket));
      const client = socket.remoteAddress ?? "";
      void serveConnection(socket, idleMs, (message) => this.#respond(message, "tcp", client));
    });
    // A failed accept, such as for lack of file descriptors, does not affect the next one.
    tcp.on("error", () => {});
  }

  async #respond(
    message: Buffer,
    transport: "udp" | "tcp",
    client: string,
  ): Promise<Buffer | undefined> {
    this.#rotation = (this.#rotation + 1) % 2 ** 31;
    const query = decodeQuery(message);
    if (query === undefined) return undefined;
    const request = { query, transport, recursionAvailable: this.#forwarder.serves(client) };
    const state = this.#state();
    const rotation = this.#rotation;
    const reply = request.recursionAvailable
      ? await answerRecursively(message, request, state, this.#forwarder)
      : answer(query, state);
    return Buffer.isBuffer(reply) ? reply : encodeReply(request, reply, rotation);
  }

  #state(): ResponderState {
    if (this.#zone === undefined && this.#cache.listed) {
      this.#zone = new Zone(this.#prefix, this.#cache.records);
    }
    return {
      zone: this.#zone,
      domain: this.domain,
      domains: this.#domains,
      stale: !this.#cache.current,
      revision: this.#cache.revision,
      negativeTtl: this.#negativeTtl,
      address: this.host,
    };
  }
}
