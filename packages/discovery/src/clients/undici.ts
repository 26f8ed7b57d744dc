import { Agent, buildConnector, Dispatcher, errors, type Pool } from "undici";
import type { KeyValue } from "../key-value.js";
import { DEFAULT_DOMAIN, DEFAULT_DOMAIN_ALIAS, labels } from "../keys.js";
import { checkStore } from "../store/check-store.js";
import { watchService } from "../watch-service.js";
import { ServicePools } from "./service-pools.js";

/** The most services to watch at once. The least recently used one is dropped. */
const SERVICES_MAX = 256;
/** Shorter than undici's 10 s, because another endpoint is tried next. */
const CONNECT_MS = 2_000;

/** The requests of undici 7 may have handlers of its older interface. */
interface Undici7Handler {
  onError?(error: Error): void;
}

/** Options of {@link createServiceDispatcher}, and of undici's connection pools. */
export interface ServiceDispatcherOptions extends Omit<Pool.Options, "connect"> {
  /** "flotilla.local" by default, which also covers "flotilla.internal". */
  readonly domain?: string;
  /** Settings for connections, such as `ca` and `timeout`. */
  readonly connect?: buildConnector.BuildOptions;
}

/**
 * A dispatcher for undici and for the global `fetch`. `@types/node` declares the latter with its own
 * copy of undici's types, which may be older. The dispatcher handles both interfaces.
 */
export type FetchDispatcher = Dispatcher &
  (RequestInit extends { dispatcher?: infer Own } ? NonNullable<Own> : unknown);

/**
 * Returns an undici dispatcher that sends each request for `SERVICE.flotilla.internal` to one of the
 * service's endpoints, by priority and weight. The endpoint's port replaces the URL's. If a
 * connection fails, the request goes to another endpoint; a request that was sent is never repeated.
 * Other hosts are reached as usual. Close the dispatcher to end its watches.
 *
 * Requests fail with a DiscoveryError: "no-endpoint", "store-unavailable" or "invalid-argument".
 *
 * @example
 * ```ts
 * const dispatcher = createServiceDispatcher(store);
 * await fetch("http://web.flotilla.internal/orders", { dispatcher });
 * ```
 */
export function createServiceDispatcher(
  store: KeyValue,
  options: ServiceDispatcherOptions = {},
): FetchDispatcher {
  checkStore(store);
  return new ServiceDispatcher(store, options) as Dispatcher as FetchDispatcher;
}

class ServiceDispatcher extends Dispatcher {
  readonly #store: KeyValue;
  readonly #domain: string;
  readonly #pool: Pool.Options;
  readonly #connector: buildConnector.connector;
  readonly #others: Agent;
  /** By origin, in the order of their last use. */
  readonly #services = new Map<string, ServicePools>();
  // Not methods, because `compose` returns a proxy, which has no private fields.
  override close = (callback?: () => void): Promise<void> =>
    this.#end((each) => each.close(), callback);
  override destroy = (error?: Error | null | (() => void), callback?: () => void): Promise<void> =>
    typeof error === "function"
      ? this.destroy(null, error)
      : this.#end((each) => each.destroy(error ?? null), callback);
  #isClosed = false;

  constructor(store: KeyValue, options: ServiceDispatcherOptions) {
    super();
    const { domain = DEFAULT_DOMAIN, connect = {}, ...pool } = options;
    this.#store = store;
    this.#domain = labels(domain, "domain").join(".");
    this.#pool = pool;
    // undici 8 would offer HTTP/2 by default, and undici 7 would not.
    const { allowH2 = false } = pool;
    this.#connector = buildConnector({ timeout: CONNECT_MS, allowH2, ...connect });
    this.#others = new Agent({ ...pool, allowH2, connect });
  }

  override dispatch(
    request: Dispatcher.DispatchOptions,
    handler: Dispatcher.DispatchHandler & Undici7Handler,
  ): boolean {
    this.#dispatch(request, handler).catch((error: Error) => {
      if (handler.onResponseError) handler.onResponseError(undefined as never, error);
      else handler.onError?.(error);
    });
    return true;
  }

  async #dispatch(
    request: Dispatcher.DispatchOptions,
    handler: Dispatcher.DispatchHandler,
  ): Promise<void> {
    if (this.#isClosed) throw new errors.ClientClosedError();
    const { origin, hostname } = new URL(request.origin ?? "");
    const domains = [
      this.#domain,
      ...(this.#domain === DEFAULT_DOMAIN ? [DEFAULT_DOMAIN_ALIAS] : []),
    ];
    const host = hostname.replace(/\.$/, "");
    const domain = domains.find((each) => host.endsWith(`.${each}`));
    if (domain === undefined) return void this.#others.dispatch(request, handler);
    await this.#poolsOf(origin, host.slice(0, -domain.length - 1)).dispatch(request, handler);
  }

  #poolsOf(origin: string, service: string): ServicePools {
    const pools =
      this.#services.get(origin) ??
      new ServicePools({
        service,
        origin,
        connector: this.#connector,
        pool: this.#pool,
        watch: (signal) => watchService(this.#store, service, { signal, domain: this.#domain }),
      });
    this.#services.delete(origin);
    this.#services.set(origin, pools);
    for (const [oldest, each] of this.#services) {
      if (this.#services.size <= SERVICES_MAX) break;
      this.#services.delete(oldest);
      void each.close();
    }
    return pools;
  }

  async #end(
    end: (part: Pick<ServicePools, "close" | "destroy">) => Promise<void>,
    callback: (() => void) | undefined,
  ): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.#others, ...this.#services.values()].map(end));
    callback?.();
  }
}
