import { Buffer } from "node:buffer";
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FRAME_BYTES,
  FRAME_HEADER_BYTES,
  FrameType,
  PREFACE,
} from "./protocol.js";

/** Maximum CONTINUATION frames per header block, to prevent floods (CVE-2024-27316). */
const CONTINUATIONS_MAX = 8;

/** Time budget of one `push`, and the bytes parsed between two clock checks. */
const TURN_MS = 1;
const CLOCK_CHECK_BYTES = 2 * 1024;

/** Receives frames. A header block and its continuations arrive as one HEADERS frame. */
export type FrameSink = (
  type: number,
  flags: number,
  stream: number,
  /** The payload is `bytes[start, end)`. It is never overwritten, so the receiver may keep it. */
  bytes: Buffer,
  start: number,
  end: number,
) => void;

/**
 * Splits a client's byte stream into frames. It buffers at most one header block, plus input that
 * it had no time to parse.
 */
export class FrameReader {
  readonly #sink: FrameSink;
  #rest: Buffer | null = null;
  #begun = false;
  /** The header block that is waiting for CONTINUATION frames. */
  #block: { readonly flags: number; readonly stream: number; readonly parts: Buffer[] } | null =
    null;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /**
   * Passes complete frames to the sink for about a millisecond, so that other connections are not
   * starved. Returns true if more may remain for {@link resume}.
   *
   * @throws ConnectionError, or any error of the sink
   */
  push(chunk: Buffer): boolean {
    return this.#read(this.#rest === null ? chunk : Buffer.concat([this.#rest, chunk]));
  }

  /** Like `push`, but continues with the buffered input. */
  resume(): boolean {
    return this.#rest !== null && this.#read(this.#rest);
  }

  #read(bytes: Buffer): boolean {
    const end = performance.now() + TURN_MS;
    let scanned = 0;
    let isLate = false;
    let at = 0;
    if (!this.#begun) at = this.#preface(bytes);
    while (this.#begun && !isLate && bytes.length - at >= FRAME_HEADER_BYTES) {
      const length = bytes.readUIntBE(at, 3);
      if (length > FRAME_BYTES) {
        throw new ConnectionError(ErrorCode.FrameSizeError, `frame too large: ${length} bytes`);
      }
      const start = at + FRAME_HEADER_BYTES;
      const next = start + length;
      if (next > bytes.length) break;
      const stream = bytes.readUInt32BE(at + 5) & 0x7fffffff;
      this.#frame(bytes[at + 3] as number, bytes[at + 4] as number, stream, bytes, start, next);
      at = next;
      if (at - scanned < CLOCK_CHECK_BYTES) continue;
      scanned = at;
      isLate = performance.now() > end;
    }
    this.#rest = at < bytes.length ? bytes.subarray(at) : null;
    return isLate;
  }

  #preface(bytes: Buffer): number {
    const known = Math.min(bytes.length, PREFACE.length);
    if (PREFACE.compare(bytes, 0, known, 0, known) !== 0) {
      throw new ConnectionError(ErrorCode.ProtocolError, "invalid HTTP/2 connection preface");
    }
    this.#begun = known === PREFACE.length;
    return this.#begun ? known : 0;
  }

  #frame(
    type: number,
    flags: number,
    stream: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    const block = this.#block;
    if (block === null) {
      if (type === FrameType.Continuation) {
        throw new ConnectionError(ErrorCode.ProtocolError, "unexpected CONTINUATION frame");
      }
      if (type !== FrameType.Headers) {
        this.#sink(type, flags, stream, bytes, start, end);
        return;
      }
      const [from, to] = headerBlock(flags, bytes, start, end);
      if (flags & Flag.EndHeaders) this.#sink(type, flags, stream, bytes, from, to);
      else this.#block = { flags, stream, parts: [bytes.subarray(from, to)] };
      return;
    }
    if (type !== FrameType.Continuation || stream !== block.stream) {
      throw new ConnectionError(ErrorCode.ProtocolError, "unterminated header block");
    }
    block.parts.push(bytes.subarray(start, end));
    if (flags & Flag.EndHeaders) {
      this.#block = null;
      const whole = Buffer.concat(block.parts);
      this.#sink(FrameType.Headers, block.flags, stream, whole, 0, whole.length);
    } else if (block.parts.length > CONTINUATIONS_MAX) {
      throw new ConnectionError(ErrorCode.EnhanceYourCalm, "header block too large");
    }
  }
}

/** Returns a HEADERS payload without its padding and the ignored priority (RFC 9113 §5.3.2). */
function headerBlock(flags: number, bytes: Buffer, start: number, end: number): [number, number] {
  const [from, to] = unpadded(flags, bytes, start, end);
  if ((flags & Flag.Priority) === 0) return [from, to];
  if (to - from < 5)
    throw new ConnectionError(ErrorCode.FrameSizeError, "truncated priority field");
  return [from + 5, to];
}

/** Returns the bounds of a payload without its padding. Throws ConnectionError. */
export function unpadded(
  flags: number,
  bytes: Buffer,
  start: number,
  end: number,
): [start: number, end: number] {
  if ((flags & Flag.Padded) === 0) return [start, end];
  const padding = bytes[start] as number;
  if (start === end) throw new ConnectionError(ErrorCode.FrameSizeError, "missing pad length");
  if (padding >= end - start) {
    throw new ConnectionError(ErrorCode.ProtocolError, "padding exceeds the payload");
  }
  return [start + 1, end - padding];
}
