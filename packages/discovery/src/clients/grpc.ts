import { messageOf } from "@flotilla/internal";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { experimental, Metadata, type ServiceConfig, status } from "@grpc/grpc-js";
import type { KeyValue } from "../key-value.js";
import { GRPC_RESOLVER_OPTIONS } from "../known-options.js";
import type { Endpoint } from "../record.js";
import { checkStore } from "../store/check-store.js";
import { watchService } from "../watch-service.js";
import { authorityOf, connectable, preferred } from "./balancer.js";

/** Options of {@link registerGrpcResolver}. */
export interface GrpcResolverOptions {
  /** The scheme of targets; "flotilla" by default. Use one scheme for each store. */
  readonly scheme?: string;
  /** "flotilla.local" by default. */
  readonly domain?: string;
}

/** gRPC's own default uses only the first address. */
const ROUND_ROBIN: ServiceConfig = { loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] };

/**
 * Lets `@grpc/grpc-js` clients use targets such as `flotilla:///web`. Calls go in turn to the
 * endpoints of the best priority, unless the channel has its own `grpc.service_config`. The last
 * known endpoints stay in use while the store is unreachable. Closing a client ends its watch.
 *
 * @example
 * ```ts
 * registerGrpcResolver(store);
 * const client = new GreeterClient("flotilla:///greeter", credentials.createInsecure());
 * ```
 */
export function registerGrpcResolver(store: KeyValue, options: GrpcResolverOptions = {}): void {
  warnOfUnknownOptions("registerGrpcResolver", options, GRPC_RESOLVER_OPTIONS);
  checkStore(store);
  const { scheme = "flotilla", domain } = options;
  experimental.registerResolver(
    scheme,
    class implements experimental.Resolver {
      readonly #service: string;
      readonly #listener: experimental.ResolverListener;
      readonly #config: experimental.StatusOr<ServiceConfig> | null;
      #watch: AbortController | undefined;
      /** Why the latest result has no endpoint. */
      #failure: string | undefined;

      constructor(
        target: experimental.GrpcUri,
        listener: experimental.ResolverListener,
        channel: Readonly<Record<string, unknown>>,
      ) {
        this.#service = target.path;
        this.#listener = listener;
        const hasOwn = channel["grpc.service_config"] !== undefined;
        this.#config = hasOwn ? null : experimental.statusOrFromValue(ROUND_ROBIN);
      }

      static getDefaultAuthority(target: experimental.GrpcUri): string {
        return target.path;
      }

      /**
       * Changes are pushed, and repeating the endpoints here would make grpc-js ask forever. A failure
       * is repeated, because a dropped connection can make the channel forget it and queue calls.
       */
      updateResolution(): void {
        if (this.#watch === undefined) {
          this.#watch = new AbortController();
          void this.#follow(this.#watch.signal);
          return;
        }
        queueMicrotask(() => {
          if (this.#failure !== undefined) this.#fail(this.#failure);
        });
      }

      /** An idle channel calls this too, and later `updateResolution` again. */
      destroy(): void {
        this.#watch?.abort();
        this.#watch = undefined;
        this.#failure = undefined;
      }

      async #follow(signal: AbortSignal): Promise<void> {
        let last: string | undefined;
        try {
          // The listener must not be called from within `updateResolution`.
          await Promise.resolve();
          const watch = watchService(store, this.#service, { signal, ...(domain && { domain }) });
          for await (const snapshot of watch) {
            const endpoints = preferred(connectable(snapshot.endpoints));
            const text = endpoints.map(authorityOf).join();
            if (text !== last) this.#report(endpoints);
            last = text;
          }
        } catch (error) {
          if (!signal.aborted) this.#fail(messageOf(error));
        }
      }

      #report(endpoints: readonly Endpoint[]): void {
        const list = endpoints.map(({ host, port }) => ({ addresses: [{ host, port }] }));
        const note = list.length > 0 ? "" : `no endpoint of "${this.#service}" is registered`;
        this.#failure = undefined;
        this.#listener(experimental.statusOrFromValue(list), {}, this.#config, note);
        // An empty list drops the connections, but round_robin would then queue calls forever.
        if (list.length === 0) this.#fail(note);
      }

      #fail(details: string): void {
        this.#failure = details;
        const failure = { code: status.UNAVAILABLE, details, metadata: new Metadata() };
        this.#listener(experimental.statusOrFromError(failure), {}, this.#config, details);
      }
    },
  );
}
