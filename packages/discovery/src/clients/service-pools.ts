import { type buildConnector, type Dispatcher, Pool } from "undici";
import { DiscoveryError } from "../errors.js";
import type { Endpoint } from "../record.js";
import { withTimeout } from "../store/deadline.js";
import type { ServiceSnapshot } from "../watch-service.js";
import { authorityOf, Balancer, connectable } from "./balancer.js";

/** How long a request waits for the first list of endpoints, in milliseconds. */
const FIRST_LIST_MS = 5_000;
/** The most endpoints that one connection attempt tries. */
const ATTEMPTS_MAX = 3;

/** The inputs of {@link ServicePools}. */
export interface ServicePoolsOptions {
  readonly service: string;
  /** The origin that requests name. It determines the Host header and the name that TLS checks. */
  readonly origin: string;
  readonly watch: (signal: AbortSignal) => AsyncIterable<ServiceSnapshot>;
  readonly connector: buildConnector.connector;
  readonly pool: Pool.Options;
}

/** One connection pool for each endpoint of a service. */
export class ServicePools {
  readonly #options: ServicePoolsOptions;
  readonly #stop = new AbortController();
  readonly #balancer = new Balancer();
  readonly #listed: Promise<void>;
  #isListed = false;
  /** The open pools by `HOST:PORT`. */
  readonly #pools = new Map<string, Pool>();
  /** Retired pools that are finishing their requests. */
  readonly #closing = new Map<Pool, Promise<unknown>>();

  constructor(options: ServicePoolsOptions) {
    this.#options = options;
    const snapshots = options.watch(this.#stop.signal);
    this.#listed = new Promise((resolve) => void this.#follow(snapshots, resolve).finally(resolve));
  }

  /** Sends a request to the next endpoint. Rejects if there is none. */
  async dispatch(
    request: Dispatcher.DispatchOptions,
    handler: Dispatcher.DispatchHandler,
  ): Promise<void> {
    const { service, origin, pool: settings } = this.#options;
    if (!this.#isListed)
      await withTimeout(FIRST_LIST_MS, undefined, () => this.#listed).catch(() => {});
    this.#stop.signal.throwIfAborted();
    if (!this.#isListed) {
      throw new DiscoveryError("store-unavailable", `The store did not list "${service}" in time.`);
    }
    const endpoint = this.#balancer.pick();
    if (endpoint === undefined) {
      throw new DiscoveryError("no-endpoint", `No endpoint of "${service}" is registered.`);
    }
    const key = authorityOf(endpoint);
    const connect: buildConnector.connector = (target, done) =>
      this.#connect(endpoint, new Set(), target, done);
    const pool = this.#pools.getOrInsertComputed(
      key,
      () => new Pool(origin, { ...settings, connect }),
    );
    pool.dispatch(request, handler);
  }

  /** Ends the watch, and resolves when the requests in progress are done. */
  async close(): Promise<void> {
    this.#stop.abort(new Error("The dispatcher is closed."));
    for (const key of this.#pools.keys()) this.#retire(key);
    await Promise.all(this.#closing.values());
  }

  /** Ends the watch and aborts the requests in progress. */
  async destroy(error: Error | null): Promise<void> {
    void this.close();
    await Promise.all([...this.#closing.keys()].map((pool) => pool.destroy(error)));
  }

  async #follow(snapshots: AsyncIterable<ServiceSnapshot>, onListed: () => void): Promise<void> {
    for await (const snapshot of snapshots) {
      const endpoints = connectable(snapshot.endpoints);
      this.#balancer.use(endpoints);
      const present = new Set(endpoints.map(authorityOf));
      for (const key of this.#pools.keys()) if (!present.has(key)) this.#retire(key);
      this.#isListed = true;
      onListed();
    }
  }

  /** Nothing was sent on a connection that failed, so another endpoint can take any request. */
  #connect(
    endpoint: Endpoint,
    tried: Set<string>,
    target: buildConnector.Options,
    done: buildConnector.Callback,
  ): void {
    const address = { ...target, hostname: endpoint.host, port: String(endpoint.port) };
    this.#options.connector(address, (...result) => {
      if (result[0] === null) return done(...result);
      this.#balancer.failed(endpoint);
      tried.add(authorityOf(endpoint));
      // The pool must not keep a connection to another endpoint than its own.
      this.#retire(authorityOf(endpoint));
      const next = tried.size < ATTEMPTS_MAX ? this.#balancer.pick(tried) : undefined;
      if (next === undefined) done(...result);
      else this.#connect(next, tried, target, done);
    });
  }

  #retire(key: string): void {
    const pool = this.#pools.get(key);
    if (pool === undefined) return;
    this.#pools.delete(key);
    const forget = (): boolean => this.#closing.delete(pool);
    this.#closing.set(pool, pool.close().then(forget, forget));
  }
}
