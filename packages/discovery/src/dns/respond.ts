import {
  type Answer,
  AUTHORITATIVE_ANSWER,
  type DecodedPacket,
  decode,
  encode,
  type OptAnswer,
  type Packet,
  type Question,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
} from "dns-packet";
import {
  type AnswerSource,
  addresses,
  addressOf,
  labelsWithin,
  pointers,
  services,
  texts,
} from "./answers.js";
import { fit } from "./fit.js";
import { BADVERS, FORMERR, NOERROR, NOTIMP, NXDOMAIN, REFUSED, SERVFAIL } from "./rcode.js";
import type { Zone, ZoneRecord } from "./zone.js";

/** The UDP size limits without and with EDNS. Larger datagrams may be fragmented and lost. */
const UDP_BYTES_MIN = 512;
const UDP_BYTES_MAX = 1_232;
const TCP_BYTES_MAX = 65_535;

/** The server state needed to answer a query. */
export interface ResponderState {
  /** Undefined until the records have been loaded from the store. */
  readonly zone: Zone | undefined;
  /** The domain under which the keys are stored. */
  readonly domain: string;
  /** That domain and its aliases. */
  readonly domains: readonly string[];
  readonly stale: boolean;
  /** The store's revision, which is the zone's serial number. */
  readonly revision: number;
  /** TTL of negative answers in seconds. */
  readonly negativeTtl: number;
  /** The address of the server itself, for its NS record. */
  readonly address: string;
}

/** A decoded query and the circumstances that shape its reply. */
export interface Request {
  readonly query: DecodedPacket;
  readonly transport: "udp" | "tcp";
  /** The server forwards this client's questions, so replies carry the RA flag. */
  readonly recursionAvailable: boolean;
}

/** Decodes a query. Returns undefined for a response or a malformed message: neither is answered. */
export function decodeQuery(message: Buffer): DecodedPacket | undefined {
  try {
    const query = decode(message);
    return query.flag_qr ? undefined : query;
  } catch {
    return undefined;
  }
}

/** Encodes a reply. `rotation` rotates the answers to spread out clients that use the first. */
export function encodeReply(request: Request, reply: Reply, rotation = 0): Buffer {
  rotate(reply.answers, rotation);
  try {
    return fit(packetOf(request, reply), sizeLimit(request));
  } catch {
    // A decoded name cannot be encoded again, or a record is too large for any packet.
    return encode(packetOf(request, failure()));
  }
}

/** A SERVFAIL reply. */
export function failure(): Reply {
  return { ...EMPTY(), rcode: SERVFAIL };
}

/** Returns the served domain that contains a lower-case name. */
export function domainOf(name: string, { domains }: ResponderState): string | undefined {
  return domains.find((domain) => labelsWithin(name, domain) !== undefined);
}

function optOf(query: DecodedPacket): OptAnswer | undefined {
  return query.additionals?.find((each): each is OptAnswer => each.type === "OPT");
}

/** A reply before it is encoded. */
export interface Reply {
  rcode: number;
  authoritative: boolean;
  answers: Answer[];
  authorities: Answer[];
  additionals: Answer[];
}

const EMPTY = (): Reply => ({
  rcode: NOERROR,
  authoritative: false,
  answers: [],
  authorities: [],
  additionals: [],
});

/** Answers from the zone alone. Names outside it are REFUSED. */
export function answer(query: DecodedPacket, state: ResponderState): Reply {
  const opt = optOf(query);
  const question = query.questions?.[0];
  if (((query.flags ?? 0) >> 11) % 16 !== 0) return { ...EMPTY(), rcode: NOTIMP };
  if (question === undefined || query.questions?.length !== 1)
    return { ...EMPTY(), rcode: FORMERR };
  if (opt !== undefined && opt.ednsVersion !== 0) return { ...EMPTY(), rcode: BADVERS };
  const asked = question.name.toLowerCase();
  const domain = domainOf(asked, state) ?? state.domain;
  const labels = labelsWithin(asked, domain);
  const known = question.class === "IN" || question.class === "ANY";
  if (known && question.type === "PTR" && state.zone !== undefined) {
    // This server does not own the reverse zones. It refuses unknown addresses, so that the client
    // tries another resolver.
    const address = addressOf(asked);
    const own = address === undefined ? [] : state.zone.at(address);
    if (own.length > 0) {
      const answers = pointers(question.name, own, { ...state, zone: state.zone });
      return { ...EMPTY(), authoritative: true, answers };
    }
  }
  if (labels === undefined || !known) return { ...EMPTY(), rcode: REFUSED };
  if (state.zone === undefined) return { ...EMPTY(), rcode: SERVFAIL };
  return inZone(question, labels, { ...state, domain, zone: state.zone });
}

function inZone(
  question: Question,
  labels: readonly string[],
  state: ResponderState & AnswerSource,
): Reply {
  const reply = { ...EMPTY(), authoritative: true };
  if (labels.length === 0 && question.type === "SOA") return { ...reply, answers: [soa(state)] };
  if (labels.length === 0 && question.type === "NS") return { ...reply, ...nameServer(state) };
  const own = labels.join(".") === "ns.dns";
  const records = own ? ownRecord(state) : recordsOf(labels, state);
  if (records === undefined) return { ...reply, rcode: NXDOMAIN, authorities: [soa(state)] };
  const { answers, additionals = [] } = byType(question, records, state);
  if (answers.length === 0) return { ...reply, authorities: [soa(state)] };
  return { ...reply, answers: [...answers], additionals: [...additionals] };
}

/** Returns a name's records. The apex always exists, and has the records below `dns/apex`. */
function recordsOf(
  labels: readonly string[],
  { zone }: AnswerSource,
): readonly ZoneRecord[] | undefined {
  if (labels.length === 0) return zone.lookup(["apex", "dns"]) ?? [];
  const records = zone.lookup(labels) ?? byProtocol(labels, zone);
  return records ?? (hasGeneratedChildren(labels, zone) ? [] : undefined);
}

/**
 * `dns` (above `ns.dns`) and `_tcp` (above `_web._tcp`) have no keys, but names exist below them.
 * NXDOMAIN would tell a resolver that those do not exist either (RFC 8020).
 */
function hasGeneratedChildren([first = "", ...rest]: readonly string[], zone: Zone): boolean {
  if (first === "dns") return rest.length === 0;
  return /^_(tcp|udp)$/.test(first) && zone.lookup(rest) !== undefined;
}

/** Resolves `_web._tcp` to the TCP endpoints of `web` (RFC 2782). A stored key takes precedence. */
function byProtocol(
  [service = "", transport = "", ...rest]: readonly string[],
  zone: Zone,
): readonly ZoneRecord[] | undefined {
  if (!service.startsWith("_") || !/^_(tcp|udp)$/.test(transport)) return undefined;
  const found = zone
    .lookup([service.slice(1), ...rest])
    ?.filter(({ record }) => `_${record.protocol}` === transport);
  return found?.length === 0 ? undefined : found;
}

function byType(
  { name, type }: Question,
  records: readonly ZoneRecord[],
  source: AnswerSource,
): { answers: readonly Answer[]; additionals?: readonly Answer[] } {
  switch (type) {
    case "A":
    case "AAAA":
      return { answers: addresses(name, records, type, source) };
    case "CNAME":
      return {
        answers: addresses(name, records, "A", source)
          .slice(0, 1)
          .filter((each) => each.type === "CNAME"),
      };
    case "SRV":
      return services(name, records, source);
    case "TXT":
      return { answers: texts(name, records, source) };
    default:
      return { answers: [] };
  }
}

function soa({ domain, revision, negativeTtl }: ResponderState): Answer {
  return {
    type: "SOA",
    name: domain,
    ttl: negativeTtl,
    data: {
      mname: `ns.dns.${domain}`,
      rname: `hostmaster.${domain}`,
      serial: revision % 2 ** 32,
      refresh: 7_200,
      retry: 1_800,
      expire: 86_400,
      minimum: negativeTtl,
    },
  };
}

function nameServer(state: ResponderState & AnswerSource): Omit<Reply, "rcode" | "authoritative"> {
  const target = `ns.dns.${state.domain}`;
  const own = ownRecord(state);
  return {
    answers: [{ type: "NS", name: state.domain, ttl: state.negativeTtl, data: target }],
    authorities: [],
    additionals: [...addresses(target, own, "A", state), ...addresses(target, own, "AAAA", state)],
  };
}

function ownRecord({ address, negativeTtl }: ResponderState): readonly ZoneRecord[] {
  const shared = { port: 0, protocol: "udp", priority: 0, weight: 0, targetStrip: 0 } as const;
  // A wildcard listen address does not identify an address at which clients reach the server.
  const host = address === "0.0.0.0" || address === "::" ? "" : address;
  const record = { ...shared, host, ttl: negativeTtl, leased: false };
  return [{ labels: ["ns", "dns"], record }];
}

function rotate(answers: Answer[], by: number): void {
  // A CNAME must precede the records of its target.
  if (answers.length < 2 || answers.some(({ type }) => type === "CNAME")) return;
  answers.push(...answers.splice(0, by % answers.length));
}

function sizeLimit({ query, transport }: Request): number {
  if (transport === "tcp") return TCP_BYTES_MAX;
  const asked = Math.max(UDP_BYTES_MIN, optOf(query)?.udpPayloadSize ?? UDP_BYTES_MIN);
  return Math.min(asked, UDP_BYTES_MAX);
}

function packetOf({ query, recursionAvailable }: Request, reply: Reply): Packet {
  const opt = optOf(query);
  const { rcode, authoritative, answers, authorities, additionals } = reply;
  const recursion =
    ((query.flags ?? 0) & RECURSION_DESIRED) | (recursionAvailable ? RECURSION_AVAILABLE : 0);
  const flags = (rcode & 0xf) | recursion | (authoritative ? AUTHORITATIVE_ANSWER : 0);
  const edns: Answer[] = opt === undefined ? [] : [ednsOf(rcode)];
  return {
    type: "response",
    id: query.id ?? 0,
    flags,
    questions: query.questions ?? [],
    answers,
    authorities,
    additionals: [...additionals, ...edns],
  };
}

function ednsOf(rcode: number): OptAnswer {
  return {
    type: "OPT",
    name: ".",
    udpPayloadSize: UDP_BYTES_MAX,
    extendedRcode: rcode >> 4,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [],
  };
}
