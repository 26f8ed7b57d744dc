import type { HeaderField } from "./hpack/header-field.js";

/** Connection-specific HTTP/1 headers, which HTTP/2 forbids (RFC 9113 §8.2.2). */
const OF_CONNECTIONS: ReadonlySet<string> = new Set([
  "connection",
  "proxy-connection",
  "keep-alive",
  "transfer-encoding",
  "upgrade",
]);
const PSEUDO: ReadonlySet<string> = new Set([":method", ":scheme", ":path", ":authority"]);

/** Bounds of one request's headers; sizes as SETTINGS_MAX_HEADER_LIST_SIZE counts them. */
const FIELDS_MAX = 128;
export const HEADER_LIST_BYTES: number = 64 * 1024;

/** A request's headers or trailers. */
export class RequestHeaders {
  readonly #fields = new Map<string, string>();
  #count = 0;
  #bytes = 0;
  #isMalformed = false;
  #pseudoEnded = false;

  /**
   * Adds the next field. Like Go's server, it accepts any `:authority`, because etcd clients before
   * 3.5 put the endpoint's scheme there.
   */
  add(field: HeaderField): void {
    this.#count++;
    this.#bytes += field.size;
    if (this.isTooLarge) return;
    const { name, value } = field;
    const isPseudo = name.startsWith(":");
    if (!field.isValid || !this.#isAllowedField(name, value, isPseudo)) this.#isMalformed = true;
    else if (!this.#fields.has(name)) this.#fields.set(name, value);
  }

  /** The first value under a name in lower case. */
  get(name: string): string | undefined {
    return this.#fields.get(name);
  }

  /** Upper bound of the memory used. Fields beyond the limit are not kept. */
  get bytes(): number {
    return Math.min(this.#bytes, HEADER_LIST_BYTES);
  }

  get isTooLarge(): boolean {
    return this.#count > FIELDS_MAX || this.#bytes > HEADER_LIST_BYTES;
  }

  /** True for request headers, false for trailers. */
  get isRequest(): boolean {
    return this.#fields.has(":method");
  }

  /** Whether the headers or trailers are malformed (RFC 9113 §8.1.1). */
  isMalformed(asTrailers: boolean): boolean {
    if (this.#isMalformed) return true;
    if (asTrailers) return [...PSEUDO].some((name) => this.#fields.has(name));
    const { method } = this;
    if (method === "CONNECT") return !this.#fields.has(":authority");
    return method === "" || !this.#fields.get(":path") || !this.#fields.has(":scheme");
  }

  get method(): string {
    return this.#fields.get(":method") ?? "";
  }

  get path(): string {
    return this.#fields.get(":path") ?? "";
  }

  /** The declared body length, or null if absent. */
  get contentLength(): number | null {
    const text = this.#fields.get("content-length");
    return text === undefined ? null : Number(text);
  }

  #isAllowedField(name: string, value: string, isPseudo: boolean): boolean {
    if (isPseudo) {
      // Each pseudo-header may appear once, before all regular headers.
      return PSEUDO.has(name) && !this.#fields.has(name) && !this.#pseudoEnded;
    }
    this.#pseudoEnded = true;
    if (name === "te") return value === "trailers";
    if (name === "content-length") return /^\d{1,15}$/.test(value);
    return !OF_CONNECTIONS.has(name);
  }
}
