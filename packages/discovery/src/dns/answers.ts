import { isIP } from "node:net";
import type { Answer } from "dns-packet";
import type { ServiceRecord } from "../record.js";
import type { Zone, ZoneRecord } from "./zone.js";

/** Default TTLs in seconds: SkyDNS's, and a shorter one for records with a lease. */
const DEFAULT_TTL = 300;
const DEFAULT_LEASED_TTL = 10;
/** The longest TTL of a stale answer, in seconds (RFC 8767, section 4). */
const STALE_TTL_MAX = 30;
/** The longest chain of CNAMEs to follow within the domain. */
const CHAIN_MAX = 8;
const TXT_CHUNK_BYTES = 255;

/** The data from which a query is answered. */
export interface AnswerSource {
  readonly zone: Zone;
  /** The domain that the answer uses: the one of `domains` that the question is in. */
  readonly domain: string;
  /** Every domain under which the zone is served. */
  readonly domains: readonly string[];
  readonly stale: boolean;
}

/** The answer and additional sections of a reply. */
export interface Sections {
  readonly answers: readonly Answer[];
  readonly additionals: readonly Answer[];
}

/**
 * Builds A or AAAA answers. A record with a host name becomes a CNAME and the target's addresses.
 */
export function addresses(
  name: string,
  records: readonly ZoneRecord[],
  type: "A" | "AAAA",
  source: AnswerSource,
  depth = 0,
): Answer[] {
  const found = new Map<string, Answer>();
  let alias: Answer[] = [];
  for (const { record } of records) {
    const ttl = ttlOf(record, source);
    if (isIP(record.host) === (type === "A" ? 4 : 6)) {
      found.set(record.host, { type, name, ttl, data: record.host });
    } else if (record.host !== "" && isIP(record.host) === 0 && alias.length === 0) {
      alias = follow(name, record.host, ttl, type, source, depth);
    }
  }
  // A name that has addresses cannot be an alias as well (RFC 1034, section 3.6.2).
  return found.size > 0 ? [...found.values()] : alias;
}

function follow(
  name: string,
  host: string,
  ttl: number,
  type: "A" | "AAAA",
  source: AnswerSource,
  depth: number,
): Answer[] {
  const target = inQueriedDomain(host, source).toLowerCase();
  if (target === name.toLowerCase() || depth >= CHAIN_MAX) return [];
  const alias: Answer = { type: "CNAME", name, ttl, data: target };
  const labels = labelsWithin(target, source.domain);
  if (labels === undefined) return [alias];
  const records = source.zone.lookup(labels) ?? [];
  return [alias, ...addresses(target, records, type, source, depth + 1)];
}

/** Moves a host name of the zone to the question's domain: the client may resolve no other. */
function inQueriedDomain(host: string, { domain, domains }: AnswerSource): string {
  const name = host.replace(/\.$/, "");
  for (const each of domains) {
    const labels = labelsWithin(name.toLowerCase(), each);
    if (labels !== undefined) return [...labels, domain].join(".");
  }
  return name;
}

/**
 * Builds SRV answers as SkyDNS and CoreDNS's etcd plugin do. A record's weight is its percentage of
 * the total weight at its priority, and at least 1. For an IP address, the target name is derived
 * from the key, and the address goes in the additional section.
 */
export function services(
  name: string,
  records: readonly ZoneRecord[],
  source: AnswerSource,
): Sections {
  const withPort = records.filter(({ record }) => record.port > 0 && record.host !== "");
  const totals = new Map<number, number>();
  for (const { record } of withPort) {
    totals.set(record.priority, (totals.get(record.priority) ?? 0) + record.weight);
  }
  const answers = new Map<string, Answer>();
  const additionals = new Map<string, Answer>();
  for (const { labels, record } of withPort) {
    const { priority, port, host } = record;
    const ttl = ttlOf(record, source);
    const weight = Math.max(1, Math.floor((100 * record.weight) / totals.get(priority)!));
    const target =
      isIP(host) === 0 ? inQueriedDomain(host, source) : targetOf(labels, record, source);
    const data = { priority, weight, port, target };
    answers.set(`${target}:${port}`, { type: "SRV", name, ttl, data });
    for (const extra of targetAddresses(target, record, ttl, source)) {
      additionals.set(JSON.stringify(extra), extra);
    }
  }
  return { answers: [...answers.values()], additionals: [...additionals.values()] };
}

/** Builds PTR answers with the names of the instances at an address. */
export function pointers(
  name: string,
  records: readonly ZoneRecord[],
  source: AnswerSource,
): Answer[] {
  return records.map(({ labels, record }) => ({
    type: "PTR",
    name,
    ttl: ttlOf(record, source),
    data: targetOf(labels, record, source),
  }));
}

/** Returns the address that a reverse-zone name encodes (RFC 1035 §3.5, RFC 3596 §2.5). */
export function addressOf(name: string): string | undefined {
  const [, reversed = "", family] = /^([0-9a-f.]+)\.(in-addr|ip6)\.arpa$/.exec(name) ?? [];
  const parts = reversed.split(".").reverse();
  const address =
    family === "ip6" ? parts.join("").replace(/(.{4})(?=.)/g, "$1:") : parts.join(".");
  return isIP(address) === (family === "ip6" ? 6 : 4) ? address : undefined;
}

function targetOf(
  labels: readonly string[],
  record: ServiceRecord,
  { domain }: AnswerSource,
): string {
  return [...labels.slice(record.targetStrip), domain].join(".");
}

function targetAddresses(
  target: string,
  { host }: ServiceRecord,
  ttl: number,
  source: AnswerSource,
): Answer[] {
  const family = isIP(host);
  if (family !== 0) return [{ type: family === 4 ? "A" : "AAAA", name: target, ttl, data: host }];
  const labels = labelsWithin(target.toLowerCase(), source.domain);
  const records = labels === undefined ? undefined : source.zone.lookup(labels);
  if (records === undefined) return [];
  return [
    ...addresses(target, records, "A", source),
    ...addresses(target, records, "AAAA", source),
  ];
}

/** Builds TXT answers from the records' text and configuration, split into 255-byte strings. */
export function texts(
  name: string,
  records: readonly ZoneRecord[],
  source: AnswerSource,
): Answer[] {
  const answers: Answer[] = [];
  for (const { record } of records) {
    const entries = Object.entries(record.config ?? {}).map((entry) => entry.join("="));
    for (const text of record.text === undefined ? entries : [record.text, ...entries]) {
      const bytes = Buffer.from(text);
      const data: Buffer[] = [];
      for (let at = 0; at < bytes.length; at += TXT_CHUNK_BYTES) {
        data.push(bytes.subarray(at, at + TXT_CHUNK_BYTES));
      }
      answers.push({ type: "TXT", name, ttl: ttlOf(record, source), data });
    }
  }
  return answers;
}

function ttlOf({ ttl, leased }: ZoneRecord["record"], { stale }: AnswerSource): number {
  const seconds = ttl ?? (leased ? DEFAULT_LEASED_TTL : DEFAULT_TTL);
  return stale ? Math.min(seconds, STALE_TTL_MAX) : seconds;
}

/** Returns the labels that precede the domain, or undefined if the name is outside it. */
export function labelsWithin(name: string, domain: string): string[] | undefined {
  if (name === domain) return [];
  if (!name.endsWith(`.${domain}`)) return undefined;
  return name.slice(0, -domain.length - 1).split(".");
}
