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

/** CONTINUATION frames of one header block; with more it is a flood (CVE-2024-27316). */
const CONTINUATIONS_MAX = 8;

/** What one push takes, milliseconds, and the bytes of small frames between two looks at the clock. */
const TURN_MS = 1;
const LOOK_BYTES = 2 * 1024;

/** Takes frames; a header block comes as one HEADERS frame, whatever it was cut into. */
export type FrameSink = (
  type: number,
  flags: number,
  stream: number,
  /** The payload is `bytes[start, end)`, and the receiver's: nobody writes to it again. */
  bytes: Buffer,
  start: number,
  end: number,
) => void;

/**
 * Takes the frames out of what comes from a client, however that is cut. Keeps one block of headers at most,
 * and what there was no time for.
 */
export class FrameReader {
  readonly #sink: FrameSink;
  #rest: Buffer | null = null;
  #begun = false;
  /** A header block without its end. */
  #block: { readonly flags: number; readonly stream: number; readonly parts: Buffer[] } | null =
    null;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /**
   * Hands on the frames that are whole, for a millisecond: others have to have their turn. True when there
   * may be more of them, for {@link goOn}.
   * @throws ConnectionError; what the sink throws
   */
  push(chunk: Buffer): boolean {
    return this.#read(this.#rest === null ? chunk : Buffer.concat([this.#rest, chunk]));
  }

  /** As `push`, of what is there already. */
  goOn(): boolean {
    return this.#rest !== null && this.#read(this.#rest);
  }

  #read(bytes: Buffer): boolean {
    const end = performance.now() + TURN_MS;
    let looked = 0;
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
      if (at - looked < LOOK_BYTES) continue;
      looked = at;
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

/** A HEADERS frame's payload without its padding, and the priority that nobody heeds (RFC 9113 §5.3.2). */
function headerBlock(flags: number, bytes: Buffer, start: number, end: number): [number, number] {
  const [from, to] = unpadded(flags, bytes, start, end);
  if ((flags & Flag.Priority) === 0) return [from, to];
  if (to - from < 5)
    throw new ConnectionError(ErrorCode.FrameSizeError, "truncated priority field");
  return [from + 5, to];
}

/** Where a payload begins and ends within its padding. @throws ConnectionError */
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
