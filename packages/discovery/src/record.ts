import { isIPv6 } from "node:net";
import type { KeyValue } from "./key-value.js";

/** An endpoint's transport protocol: the `_tcp` or `_udp` of its SRV name. */
export type Protocol = "tcp" | "udp";

/** Settings that a service publishes for its dependants, such as a connection string. Not secret. */
export type ServiceConfig = Readonly<Record<string, string>>;

/** One instance of a service, as found in the store. */
export interface Endpoint {
  readonly service: string;
  readonly id: string;
  /** An IP address or a host name. */
  readonly host: string;
  /** 0 if the record has no port. */
  readonly port: number;
  readonly protocol: Protocol;
  /** SRV priority (RFC 2782). Lower values are preferred. */
  readonly priority: number;
  /** SRV weight among endpoints of equal priority. */
  readonly weight: number;
  readonly text?: string;
  readonly config?: ServiceConfig;
}

/** SkyDNS's service record, with its defaults applied. */
export interface ServiceRecord {
  /** Undefined if the writer set no ID. The last part of the key is then the ID. */
  readonly id?: string;
  readonly host: string;
  readonly port: number;
  readonly protocol: Protocol;
  readonly priority: number;
  readonly weight: number;
  /** TTL in seconds, if the record has one. */
  readonly ttl?: number;
  readonly text?: string;
  readonly config?: ServiceConfig;
  /** Labels to cut from the left of a generated target name. */
  readonly targetStrip: number;
}

/** A key-value pair as the store returns it. */
export type StoredPair = Awaited<ReturnType<KeyValue["range"]>>["kvs"][number];

/** SkyDNS's default. */
export const DEFAULT_PRIORITY = 10;
/** CoreDNS's default for a record without a weight. */
export const DEFAULT_WEIGHT = 100;

const UINT16_MAX = 65_535;
const UINT31_MAX = 0x7fff_ffff;

const decoder = new TextDecoder();

/**
 * Returns undefined if the value is not a service record. Other programs also write to `/skydns`.
 */
export function parseRecord(value: Uint8Array): ServiceRecord | undefined {
  let json: unknown;
  try {
    json = JSON.parse(decoder.decode(value));
  } catch {
    return undefined;
  }
  if (typeof json !== "object" || json === null || Array.isArray(json)) return undefined;
  const fields = json as Readonly<Record<string, unknown>>;
  const id = textOf(fields["id"]);
  const ttl = integer(fields["ttl"], UINT31_MAX);
  const text = textOf(fields["text"]);
  const config = configIn(fields["config"]);
  return {
    host: hostOf(textOf(fields["host"]) ?? ""),
    port: integer(fields["port"], UINT16_MAX),
    protocol: fields["protocol"] === "udp" ? "udp" : "tcp",
    priority: integer(fields["priority"], UINT16_MAX) || DEFAULT_PRIORITY,
    weight: integer(fields["weight"], UINT16_MAX) || DEFAULT_WEIGHT,
    targetStrip: integer(fields["targetstrip"], UINT16_MAX),
    ...(id === undefined ? {} : { id }),
    ...(ttl === 0 ? {} : { ttl }),
    ...(text === undefined ? {} : { text }),
    ...(config === undefined ? {} : { config }),
  };
}

/**
 * Converts the records below a service's prefix to endpoints, sorted by priority and then key. Deeper
 * keys belong to other services, such as `staging.api` below `api`.
 */
export function endpointsOf(
  service: string,
  prefix: string,
  pairs: Iterable<readonly [key: string, record: ServiceRecord]>,
): Endpoint[] {
  const found: (readonly [string, Endpoint])[] = [];
  for (const [key, { id, host, port, protocol, priority, weight, text, config }] of pairs) {
    const label = key.slice(prefix.length);
    if (host === "" || label.includes("/")) continue;
    const endpoint = { service, id: id ?? label, host, port, protocol, priority, weight };
    found.push([
      key,
      { ...endpoint, ...(text && { text }), ...(config && { config: { ...config } }) },
    ]);
  }
  return found
    .sort(([a, one], [b, other]) => one.priority - other.priority || (a < b ? -1 : 1))
    .map(([, endpoint]) => endpoint);
}

export function keyOf({ key }: { readonly key: Uint8Array }): string {
  return decoder.decode(key);
}

/** Removes the zone ID from `fe80::1%eth0`. It is local to the writer, and DNS cannot carry it. */
function hostOf(text: string): string {
  return isIPv6(text) ? text.replace(/%.*/, "") : text;
}

function configIn(value: unknown): ServiceConfig | undefined {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  const entries = Object.entries(value).filter(([, text]) => typeof text === "string");
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function integer(value: unknown, max: number): number {
  return typeof value === "number" && Number.isInteger(value) && value > 0 && value <= max
    ? value
    : 0;
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}
