import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { KeyValue } from "./key-value.js";
import { DEFAULT_DOMAIN, servicePrefix } from "./keys.js";
import { RESOLVE_OPTIONS } from "./known-options.js";
import { type Endpoint, endpointsOf, keyOf, parseRecord, type ServiceRecord } from "./record.js";
import { checkStore } from "./store/check-store.js";
import { withDeadline } from "./store/deadline.js";

const TIMEOUT_MS = 5_000;

/** Options of {@link resolve}. */
export interface ResolveOptions {
  /** "flotilla.local" by default. */
  readonly domain?: string;
  readonly signal?: AbortSignal;
}

/**
 * Reads a service's endpoints once, sorted by priority and then key. For repeated lookups, use
 * `watchService`.
 *
 * @throws DiscoveryError "store-unavailable" after 5 s at the latest; "invalid-argument".
 *
 * @example
 * ```ts
 * const [first] = await resolve(store, "web");
 * if (first) await fetch(`http://${first.host}:${first.port}/`);
 * ```
 */
export async function resolve(
  store: KeyValue,
  service: string,
  options: ResolveOptions = {},
): Promise<readonly Endpoint[]> {
  warnOfUnknownOptions("resolve", options, RESOLVE_OPTIONS);
  const { domain = DEFAULT_DOMAIN, signal } = options;
  checkStore(store);
  const prefix = servicePrefix(service, domain);
  const { kvs } = await withDeadline(TIMEOUT_MS, signal, (each) =>
    store.range(prefix, { prefix: true, signal: each }),
  );
  const records: [string, ServiceRecord][] = [];
  for (const pair of kvs) {
    const record = parseRecord(pair.value);
    if (record !== undefined) records.push([keyOf(pair), record]);
  }
  return endpointsOf(service, prefix, records);
}
