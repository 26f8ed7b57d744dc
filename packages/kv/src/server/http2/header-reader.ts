import { Buffer } from "node:buffer";
import { HpackDecoder } from "./hpack/decoder.js";
import { HpackError } from "./hpack/hpack-error.js";
import { ConnectionError, ErrorCode } from "./protocol.js";
import { RequestHeaders } from "./request-headers.js";

/** Longer blocks are not cached, because they contain values that change with each call. */
const CACHED_BYTES_MAX = 256;

/**
 * Decodes a connection's header blocks. A client that repeats a call sends the same few indexes, so
 * a block equal to the previous one reuses its result.
 */
export class HeaderReader {
  readonly #decoder = new HpackDecoder();
  readonly #last: Buffer = Buffer.alloc(CACHED_BYTES_MAX);
  #lastLength = -1;
  #lastHeaders = new RequestHeaders();

  /** @throws ConnectionError */
  read(bytes: Buffer, start: number, end: number): RequestHeaders {
    if (this.#isLast(bytes, start, end)) return this.#lastHeaders;
    const headers = new RequestHeaders();
    const { changes } = this.#decoder;
    try {
      this.#decoder.decode(bytes, start, end, (field) => headers.add(field));
    } catch (error) {
      if (!(error instanceof HpackError)) throw error;
      throw new ConnectionError(ErrorCode.CompressionError, error.message);
    }
    if (this.#decoder.changes === changes && end - start <= CACHED_BYTES_MAX) {
      bytes.copy(this.#last, 0, start, end);
      this.#lastLength = end - start;
      this.#lastHeaders = headers;
    } else if (this.#decoder.changes !== changes) this.#lastLength = -1;
    return headers;
  }

  #isLast(bytes: Buffer, start: number, end: number): boolean {
    if (end - start !== this.#lastLength) return false;
    const last = this.#last;
    for (let i = 0; i < this.#lastLength; i++) if (bytes[start + i] !== last[i]) return false;
    return true;
  }
}
