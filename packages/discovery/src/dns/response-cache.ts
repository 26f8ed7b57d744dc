import { TRUNCATED_RESPONSE } from "dns-packet";
import { FLAGS_OFFSET, NOERROR, rcodeOf } from "./rcode.js";
import { ANSWER_COUNT_OFFSET, ID_BYTES, recordPlaces, withIdOf } from "./wire.js";

/** Long enough for a busy client, and short enough that a changed record shows almost at once. */
const KEEP_SECONDS_MAX = 5;
const ENTRIES_MAX = 4_096;
/** A larger query and response are not kept, which bounds the memory. */
const ENTRY_BYTES_MAX = 1_500;
const SOA = 6;
/** Its TTL field holds flags. */
const OPT = 41;

interface Entry {
  readonly response: Buffer;
  readonly expiresAtMs: number;
}

/** Encoded responses to the queries that clients repeat. No client sees another's entries. */
export class ResponseCache {
  readonly #entries = new Map<string, Entry>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Returns the response to a message, with its ID, if this client has sent the same before. */
  get(client: string, query: Buffer): Buffer | undefined {
    const entry = this.#entries.get(keyOf(client, query));
    if (entry === undefined || entry.expiresAtMs <= this.#nowMs()) return undefined;
    return withIdOf(query, entry.response);
  }

  /** Keeps a response that is valid for as long as this cache is used. */
  keep(client: string, query: Buffer, response: Buffer): void {
    this.#set(client, query, { response: copyOf(response), expiresAtMs: Number.POSITIVE_INFINITY });
  }

  /**
   * Keeps another resolver's response for up to 5 s of its TTL. That time is deducted from the kept
   * copy, so no client holds a record for too long. Failures and missing names are not kept.
   */
  keepWithinTtl(client: string, query: Buffer, response: Buffer): void {
    const ttls = ttlsOf(response);
    const seconds = Math.min(KEEP_SECONDS_MAX, ...ttls.values());
    if (ttls.size === 0 || seconds <= 0) return;
    const aged = copyOf(response);
    for (const [offset, ttl] of ttls) aged.writeInt32BE(ttl - seconds, offset);
    this.#set(client, query, { response: aged, expiresAtMs: this.#nowMs() + seconds * 1_000 });
  }

  #set(client: string, query: Buffer, entry: Entry): void {
    if (query.length + entry.response.length > ENTRY_BYTES_MAX) return;
    if (this.#entries.size >= ENTRIES_MAX) this.#entries.clear();
    this.#entries.set(keyOf(client, query), entry);
  }
}

function keyOf(client: string, query: Buffer): string {
  return `${client} ${query.toString("latin1", ID_BYTES)}`;
}

/** A slice of Node's shared pool would keep all of that alive. */
function copyOf(message: Buffer): Buffer {
  return Buffer.alloc(message.length, message);
}

/** Returns the TTLs of a response in seconds, by their offsets. Empty if it must not be kept. */
function ttlsOf(response: Buffer): Map<number, number> {
  const ttls = new Map<number, number>();
  const isTruncated = (response.readUInt16BE(FLAGS_OFFSET) & TRUNCATED_RESPONSE) !== 0;
  if (isTruncated || rcodeOf(response) !== NOERROR) return ttls;
  try {
    const records = recordPlaces(response).filter(({ type }) => type !== OPT);
    // An empty answer is valid for the time that its SOA record ends with (RFC 2308, section 5).
    const isEmpty = response.readUInt16BE(ANSWER_COUNT_OFFSET) === 0;
    if (isEmpty && !records.some(({ type }) => type === SOA)) return ttls;
    for (const { type, ttlOffset, end } of records) {
      const ttl = response.readInt32BE(ttlOffset);
      ttls.set(ttlOffset, type === SOA ? Math.min(ttl, response.readInt32BE(end - 4)) : ttl);
    }
    return ttls;
  } catch {
    // The response is cut off.
    return new Map();
  }
}
