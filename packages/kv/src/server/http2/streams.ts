import { Buffer } from "node:buffer";
import type { FrameRateLimiter } from "./frame-rate-limiter.js";
import { unpadded } from "./frame-reader.js";
import { encodeHeaders, NO_TABLE } from "./hpack/encoder.js";
import type { KeptBytes } from "./kept-bytes.js";
import type { Output } from "./output.js";
import type { PeerSettings } from "./peer-settings.js";
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  frame,
  protocolError,
  uint32,
  WINDOW_BYTES,
  WINDOW_BYTES_MAX,
} from "./protocol.js";
import { ReceiveWindow } from "./receive-window.js";
import type { RequestHeaders } from "./request-headers.js";
import { ServerStream, type StreamHost } from "./server-stream.js";

/** The receive window of the connection. */
export const CONNECTION_WINDOW_BYTES: number = 1024 * 1024;
/** Estimated memory per stream, excluding its headers. */
const STREAM_BYTES = 2 * 1024;
/** Number of streams remembered that were closed while the client was still sending. */
const CUT_MAX = 10_000;
/** A reset after so many milliseconds is a caller's timeout, not a rapid reset. */
const RAPID_RESET_MS = 250;

const HEADERS_TOO_LARGE = encodeHeaders({ ":status": "431" });

export interface StreamsOptions {
  /** The connection's memory accounting. New streams are refused above its limit. */
  readonly kept: KeptBytes;
  /** Maximum concurrent streams; null for no limit. */
  readonly maxConcurrentStreams: number | null;
  /** Called for each new request. It must set the stream's handler or respond immediately. */
  readonly onStream: (stream: ServerStream) => void;
  /** Called when headers or data are sent to the client. */
  readonly onAnswer: () => void;
  /** The last stream has ended. */
  readonly onNone: () => void;
}

/** A connection's streams, with their shared flow-control windows and write buffer. */
export class Streams implements StreamHost {
  readonly output: Output;
  #window: number = WINDOW_BYTES;
  readonly #settings: PeerSettings;
  readonly #rateLimiter: FrameRateLimiter;
  readonly #options: StreamsOptions;
  readonly #open = new Map<number, ServerStream>();
  readonly #cut = new Set<number>();
  readonly #waiting = new Set<ServerStream>();
  readonly #receiveWindow = new ReceiveWindow(CONNECTION_WINDOW_BYTES);
  #last = 0;
  /** Streams that the server ended, at most {@link CUT_MAX}. A reset may cross each response. */
  #crossable = 0;
  #isFirstBlock = true;
  #isClosed = false;

  constructor(
    output: Output,
    settings: PeerSettings,
    rateLimiter: FrameRateLimiter,
    options: StreamsOptions,
  ) {
    this.output = output;
    this.#settings = settings;
    this.#rateLimiter = rateLimiter;
    this.#options = options;
  }

  /** The ID of the last stream that the client opened. */
  get last(): number {
    return this.#last;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Ignores new requests. The client learns from GOAWAY that they were not processed. */
  close(): void {
    this.#isClosed = true;
  }

  /** Closes all open streams. */
  abort(): void {
    this.#isClosed = true;
    for (const stream of [...this.#open.values()]) stream.close();
  }

  // Frame handlers. All may throw ConnectionError.

  headers(flags: number, id: number, headers: RequestHeaders): void {
    const isLast = (flags & Flag.EndStream) !== 0;
    const known = this.#open.get(id);
    if (known !== undefined) this.#trailers(known, headers, isLast);
    else if (id % 2 === 0) throw protocolError(`invalid client stream ID ${id}`);
    else if (id <= this.#last) this.#late(id, isLast);
    else if (!this.#isClosed) this.#request(id, headers, isLast);
  }

  data(flags: number, id: number, bytes: Buffer, start: number, end: number): void {
    this.#checkBegun(id);
    const size = end - start;
    if (!this.#receiveWindow.received(size)) {
      throw new ConnectionError(
        ErrorCode.FlowControlError,
        "connection flow-control window exceeded",
      );
    }
    const [from, to] = unpadded(flags, bytes, start, end);
    const isLast = (flags & Flag.EndStream) !== 0;
    if (from === to && !isLast) this.#rateLimiter.idle();
    const stream = this.#open.get(id);
    if (stream === undefined) {
      this.consumed(size);
      this.#late(id, isLast);
      return;
    }
    const chunk = from === to ? null : bytes.subarray(from, to);
    this.#check(stream, stream.receive(chunk, size, isLast));
    // A complete request may already have been served, so only later streams are refused.
    const isTooMuch = !isLast && stream.keptBytes > 0 && this.#options.kept.areTooMany;
    if (isTooMuch) this.#check(stream, ErrorCode.EnhanceYourCalm);
  }

  wasReset(id: number, size: number): void {
    this.#checkBegun(id);
    if (size !== 4)
      throw new ConnectionError(ErrorCode.FrameSizeError, "invalid RST_STREAM frame size");
    const stream = this.#open.get(id);
    if (stream === undefined && this.#crossable > 0) this.#crossable--;
    else if (stream === undefined || isRapidReset(stream)) this.#rateLimiter.reset();
    stream?.close();
    this.#cut.delete(id);
  }

  widen(id: number, bytes: Buffer, start: number, end: number): void {
    if (id !== 0) this.#checkBegun(id);
    if (end - start !== 4) {
      throw new ConnectionError(ErrorCode.FrameSizeError, "invalid WINDOW_UPDATE frame size");
    }
    const wider = bytes.readUInt32BE(start) & WINDOW_BYTES_MAX;
    if (id !== 0) {
      const stream = this.#open.get(id);
      if (stream === undefined) return;
      if (wider === 0) this.#check(stream, ErrorCode.ProtocolError);
      else if (!stream.addWindow(wider)) this.#check(stream, ErrorCode.FlowControlError);
      return;
    }
    if (wider === 0) throw protocolError("zero window increment");
    this.#window += wider;
    if (this.#window > WINDOW_BYTES_MAX) {
      throw new ConnectionError(
        ErrorCode.FlowControlError,
        "connection flow-control window overflow",
      );
    }
    this.sendWaiting();
  }

  /** Adjusts every stream's send window after a change of the initial window size. */
  widenAll(bytes: number): void {
    for (const stream of [...this.#open.values()]) {
      if (stream.addWindow(bytes)) continue;
      throw new ConnectionError(ErrorCode.FlowControlError, "stream flow-control window overflow");
    }
  }

  /** Lets the waiting streams send, round-robin. */
  sendWaiting(): void {
    // A stream that must wait again moves to the end. By then there is no room, so the loop stops.
    for (const stream of this.#waiting) {
      if (this.#window <= 0 || !this.output.hasRoom()) return;
      this.#waiting.delete(stream);
      stream.send();
    }
  }

  // StreamHost implementation.

  get window(): number {
    return this.#window;
  }

  get frameBytes(): number {
    return this.#settings.frameBytes;
  }

  headerBlock(block: Uint8Array): Uint8Array {
    this.#options.onAnswer();
    if (!this.#isFirstBlock) return block;
    this.#isFirstBlock = false;
    return Buffer.concat([NO_TABLE, block]);
  }

  sent(bytes: number): void {
    this.#window -= bytes;
    this.#options.onAnswer();
  }

  wait(stream: ServerStream): void {
    this.#waiting.delete(stream);
    this.#waiting.add(stream);
  }

  kept(bytes: number): void {
    this.#options.kept.add(bytes);
  }

  consumed(bytes: number): void {
    const announced = this.#receiveWindow.consumed(bytes);
    if (announced > 0) this.output.add(frame(FrameType.WindowUpdate, 0, 0, uint32(announced)));
  }

  closed(stream: ServerStream): void {
    this.#waiting.delete(stream);
    this.#open.delete(stream.id);
    this.kept(-costOf(stream));
    if (stream.hasBegun && this.#crossable < CUT_MAX) this.#crossable++;
    if (!stream.hasReceivedAll) this.#cut.add(stream.id);
    if (this.#cut.size > CUT_MAX) {
      const [oldest = 0] = this.#cut;
      this.#cut.delete(oldest);
    }
    if (this.#open.size === 0) this.#options.onNone();
  }

  #request(id: number, headers: RequestHeaders, isLast: boolean): void {
    this.#last = id;
    const stream = new ServerStream(id, headers, this.#settings.windowBytes, this);
    this.#open.set(id, stream);
    this.kept(costOf(stream));
    const refusal = this.#refusal(headers);
    if (refusal !== ErrorCode.NoError) this.#check(stream, refusal);
    else if (headers.isTooLarge) stream.respondOnly(HEADERS_TOO_LARGE);
    else this.#options.onStream(stream);
    if (!isLast) return;
    if (stream.isClosed) this.#cut.delete(id);
    else this.#check(stream, stream.receive(null, 0, true));
  }

  #refusal(headers: RequestHeaders): ErrorCode {
    if (!headers.isTooLarge && headers.isMalformed(false)) return ErrorCode.ProtocolError;
    const { size } = this.#open;
    if (size > (this.#options.maxConcurrentStreams ?? Number.POSITIVE_INFINITY)) {
      return ErrorCode.RefusedStream;
    }
    return this.#options.kept.areTooMany ? ErrorCode.EnhanceYourCalm : ErrorCode.NoError;
  }

  #trailers(stream: ServerStream, headers: RequestHeaders, isLast: boolean): void {
    const areTrailers = isLast && !headers.isMalformed(true);
    this.#check(stream, areTrailers ? stream.receive(null, 0, true) : ErrorCode.ProtocolError);
  }

  /** Handles a frame for a closed stream. It may have been in flight if the server closed early. */
  #late(id: number, isLast: boolean): void {
    if (id > this.#last) return;
    if (!this.#cut.has(id)) {
      throw new ConnectionError(ErrorCode.StreamClosed, `stream ${id} is closed`);
    }
    if (isLast) this.#cut.delete(id);
  }

  /** Resets a stream if `wrong` is an error, and counts that against the client. */
  #check(stream: ServerStream, wrong: ErrorCode): void {
    if (wrong === ErrorCode.NoError) return;
    this.#rateLimiter.reset();
    stream.reset(wrong);
  }

  /** Throws for an idle stream. Only HEADERS open a stream, and only with an odd ID. */
  #checkBegun(id: number): void {
    const hasBegun = id % 2 === 1 && (id <= this.#last || this.#isClosed);
    if (!hasBegun) throw protocolError(`stream ${id} is idle`);
  }
}

/** Watches and renewals end with a reset after a response, and slow calls after a timeout. */
function isRapidReset({ hasBegun, openedAt }: ServerStream): boolean {
  return !hasBegun && performance.now() - openedAt < RAPID_RESET_MS;
}

function costOf({ headers }: ServerStream): number {
  return STREAM_BYTES + headers.bytes;
}
