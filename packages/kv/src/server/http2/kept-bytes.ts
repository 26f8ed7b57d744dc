/** Memory limit per connection. */
const CONNECTION_BYTES = 256 * 1024 * 1024;
/** Memory limit for all connections. Above it, each is limited to `SHARE_BYTES`. */
const ALL_BYTES = 1024 * 1024 * 1024;
const SHARE_BYTES = 16 * 1024 * 1024;

/**
 * Accounts for a connection's memory: streams, pending requests and unsent responses. It also
 * updates the server-wide total.
 */
export class KeptBytes {
  readonly #all: { bytes: number };
  #own = 0;

  /** `all` is the server-wide total, shared by all connections. */
  constructor(all: { bytes: number }) {
    this.#all = all;
  }

  /** Adds bytes, or releases them if negative. */
  add(bytes: number): void {
    this.#own += bytes;
    this.#all.bytes += bytes;
  }

  get areTooMany(): boolean {
    if (this.#own > CONNECTION_BYTES) return true;
    return this.#all.bytes > ALL_BYTES && this.#own > SHARE_BYTES;
  }
}
