import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { DiscoveryError } from "./errors.js";
import type { KeyValue } from "./key-value.js";
import { RESOLVE_OPTIONS, WATCH_SERVICE_OPTIONS } from "./known-options.js";
import type { Endpoint, ServiceConfig } from "./record.js";
import { type ResolveOptions, resolve } from "./resolve.js";
import { type WatchServiceOptions, watchService } from "./watch-service.js";

const NAME = /^[A-Za-z_][\w.-]{0,63}$/;
const ENTRIES_MAX = 32;
const BYTES_MAX = 4_096;

/** Throws "invalid-argument" for a configuration that cannot be published. */
export function checkConfig(config: ServiceConfig): void {
  const refuse = (message: string): never => {
    throw new DiscoveryError("invalid-argument", message);
  };
  const entries = Object.entries(config);
  for (const [name, value] of entries) {
    if (!NAME.test(name)) {
      refuse(`The config name "${name}" must be at most 64 letters, digits, "_", "." or "-".`);
    }
    if (typeof value !== "string") refuse(`The config value of ${name} must be a string.`);
  }
  if (entries.length > ENTRIES_MAX) refuse(`config has more than ${ENTRIES_MAX} entries.`);
  if (Buffer.byteLength(entries.flat().join("")) > BYTES_MAX) {
    refuse(`config has more than ${BYTES_MAX} bytes.`);
  }
}

/**
 * Returns a service's configuration: that of the first endpoint that publishes one. Values of
 * different endpoints are never mixed, because a host of one may not fit the port of another.
 */
export function configOf(
  endpoints: readonly Pick<Endpoint, "config">[],
): ServiceConfig | undefined {
  return endpoints.find(({ config }) => config !== undefined)?.config;
}

/**
 * Reads the configuration that a service publishes. Undefined while none of its endpoints has one.
 *
 * @throws DiscoveryError "store-unavailable", "invalid-argument"
 * @example
 * ```ts
 * const url = (await readConfig(store, "db"))?.["url"];
 * ```
 */
export async function readConfig(
  store: KeyValue,
  service: string,
  options?: ResolveOptions,
): Promise<ServiceConfig | undefined> {
  warnOfUnknownOptions("readConfig", options, RESOLVE_OPTIONS);
  return configOf(await resolve(store, service, options));
}

/**
 * Yields a service's configuration at once and after each change, and undefined while it has none.
 * The last value stays valid while the store is unreachable.
 *
 * @example
 * ```ts
 * for await (const config of watchConfig(store, "db", { signal })) reconnect(config?.["url"]);
 * ```
 */
export function watchConfig(
  store: KeyValue,
  service: string,
  options?: WatchServiceOptions,
): AsyncIterable<ServiceConfig | undefined> {
  warnOfUnknownOptions("watchConfig", options, WATCH_SERVICE_OPTIONS);
  const snapshots = watchService(store, service, options);
  return {
    async *[Symbol.asyncIterator]() {
      let last = "";
      for await (const { endpoints } of snapshots) {
        const config = configOf(endpoints);
        const text = JSON.stringify(config ? Object.entries(config).sort() : null);
        if (text !== last) yield config;
        last = text;
      }
    },
  };
}
