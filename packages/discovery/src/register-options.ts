import { isIP } from "node:net";
import { checkConfig } from "./config.js";
import { DiscoveryError } from "./errors.js";
import { DEFAULT_DOMAIN, instanceLabel, labels } from "./keys.js";
import { DEFAULT_PRIORITY, DEFAULT_WEIGHT, type Protocol, type ServiceConfig } from "./record.js";

export const DEFAULT_TTL_SECONDS = 10;
const TTL_SECONDS_MAX = 86_400;
const TEXT_BYTES_MAX = 4_096;

/** Options of {@link register}. */
export interface RegisterOptions {
  /** A DNS label, or several separated by dots. */
  readonly service: string;
  /** Unique within the service; any text. */
  readonly id: string;
  /** An IP address or a host name. */
  readonly host: string;
  readonly port: number;
  /** "tcp" by default. */
  readonly protocol?: Protocol;
  /** SRV priority. Lower values are preferred; 10 by default. */
  readonly priority?: number;
  /** SRV weight among endpoints of equal priority; 100 by default. */
  readonly weight?: number;
  /** Lease TTL in seconds; 10 by default. The lease is renewed every third of this time. */
  readonly ttlSeconds?: number;
  /**
   * Number of leading labels to omit from the name in SRV and PTR answers; 0 by default. With 1,
   * the ID appears only in the store.
   */
  readonly targetStrip?: number;
  /** Served as TXT; up to 4,096 bytes. */
  readonly text?: string;
  /** Settings for dependants; see `watchConfig`. At most 32 entries and 4,096 bytes. */
  readonly config?: ServiceConfig;
  /** "flotilla.local" by default. */
  readonly domain?: string;
  /**
   * Health check, run before the endpoint is published and at each renewal. If it returns `false`,
   * rejects or takes longer than a third of the TTL, the endpoint is withdrawn (`onLost` with
   * "unhealthy") until it passes again.
   */
  readonly check?: (signal: AbortSignal) => Promise<unknown>;
  /** Called each time the endpoint is published. Exceptions are ignored. */
  readonly onRegistered?: () => void;
  /** Called if the endpoint is no longer in the store, or may not be. It is published again automatically. */
  readonly onLost?: (reason: DiscoveryError) => void;
  /** Aborting deregisters the endpoint. */
  readonly signal?: AbortSignal;
}

/**
 * Validates the options and returns the record as SkyDNS's JSON. `id`, `protocol` and `config` are
 * extensions, which other readers ignore.
 *
 * @throws DiscoveryError "invalid-argument"
 */
export function recordOf(options: RegisterOptions): string {
  const { service, id, host, port, protocol = "tcp", text, domain = DEFAULT_DOMAIN } = options;
  const { priority = DEFAULT_PRIORITY, weight = DEFAULT_WEIGHT } = options;
  const { ttlSeconds = DEFAULT_TTL_SECONDS, targetStrip = 0, config } = options;
  labels(service, "service");
  labels(domain, "domain");
  if (isIP(host) === 0 && /[:/]/.test(host ?? "")) {
    const what = `The host "${host}" must be an IP address or a host name, without a scheme or port.`;
    throw new DiscoveryError("invalid-argument", what);
  }
  if (isIP(host) === 0) labels(host, "host");
  checkInteger("port", port, 1, 65_535);
  checkInteger("priority", priority, 1, 65_535);
  checkInteger("weight", weight, 1, 65_535);
  checkInteger("ttlSeconds", ttlSeconds, 1, TTL_SECONDS_MAX);
  checkInteger("targetStrip", targetStrip, 0, service.split(".").length);
  if (text !== undefined && Buffer.byteLength(text) > TEXT_BYTES_MAX) {
    throw new DiscoveryError("invalid-argument", `text has more than ${TEXT_BYTES_MAX} bytes.`);
  }
  if (config !== undefined) checkConfig(config);
  return JSON.stringify({
    host,
    port,
    priority,
    weight,
    ttl: ttlSeconds,
    ...(text === undefined ? {} : { text }),
    ...(targetStrip === 0 ? {} : { targetstrip: targetStrip }),
    protocol,
    ...(config === undefined ? {} : { config }),
    ...(instanceLabel(id) === id ? {} : { id }),
  });
}

function checkInteger(what: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = `an integer from ${min} to ${max}`;
  throw new DiscoveryError("invalid-argument", `${what} is ${value}, but must be ${range}.`);
}
