import { addAbortListener } from "node:events";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { KeyValue } from "./key-value.js";
import { DEFAULT_DOMAIN, servicePrefix } from "./keys.js";
import { WATCH_SERVICE_OPTIONS } from "./known-options.js";
import { type Endpoint, endpointsOf } from "./record.js";
import { checkStore } from "./store/check-store.js";
import { RecordCache } from "./store/record-cache.js";

/** Options of {@link watchService}. */
export interface WatchServiceOptions {
  readonly signal?: AbortSignal;
  /** "flotilla.local" by default. */
  readonly domain?: string;
}

/** All endpoints of a service at one moment. */
export interface ServiceSnapshot {
  readonly service: string;
  /** Sorted by priority and then key. */
  readonly endpoints: readonly Endpoint[];
  /** The store's revision. */
  readonly revision: number;
  /** True while the store is unavailable and these are the last known endpoints. */
  readonly stale: boolean;
  /** How long ago the store last confirmed them, in milliseconds; 0 unless stale. */
  readonly ageMs: number;
}

/**
 * Yields a service's endpoints once they are loaded, and again whenever they or `stale` change. A
 * slow consumer gets only the newest state. Iteration ends when `signal` aborts or the loop exits.
 * It never throws because the store is unavailable.
 *
 * @throws DiscoveryError "invalid-argument" at once.
 * @example
 * ```ts
 * for await (const { endpoints, stale } of watchService(store, "web", { signal })) {
 *   balancer.use(endpoints);
 *   if (stale) log.warn("store unavailable; using the last known endpoints");
 * }
 * ```
 */
export function watchService(
  store: KeyValue,
  service: string,
  options: WatchServiceOptions = {},
): AsyncIterable<ServiceSnapshot> {
  warnOfUnknownOptions("watchService", options, WATCH_SERVICE_OPTIONS);
  const { signal, domain = DEFAULT_DOMAIN } = options;
  checkStore(store);
  const prefix = servicePrefix(service, domain);
  return { [Symbol.asyncIterator]: () => snapshots(store, service, prefix, signal) };
}

async function* snapshots(
  store: KeyValue,
  service: string,
  prefix: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<ServiceSnapshot> {
  const ended = (): boolean => signal?.aborted === true;
  if (ended()) return;
  let changed = Promise.withResolvers<void>();
  const wake = (): void => changed.resolve();
  using _abort = signal && addAbortListener(signal, wake);
  await using cache = new RecordCache(store, prefix, wake);
  for (let last = ""; ;) {
    await changed.promise;
    if (ended()) return;
    changed = Promise.withResolvers();
    const next = snapshotOf(service, prefix, cache);
    const now = JSON.stringify([next.endpoints, next.stale]);
    if (!cache.listed || now === last) continue;
    last = now;
    yield next;
  }
}

function snapshotOf(service: string, prefix: string, cache: RecordCache): ServiceSnapshot {
  return {
    service,
    endpoints: endpointsOf(service, prefix, cache.records),
    revision: cache.revision,
    stale: !cache.current,
    ageMs: cache.ageMs,
  };
}
