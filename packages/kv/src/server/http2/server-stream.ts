import { Buffer } from "node:buffer";
import type { Output } from "./output.js";
import {
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  frame,
  putFrameHeader,
  uint32,
  WINDOW_BYTES_MAX,
} from "./protocol.js";
import { ReceiveWindow } from "./receive-window.js";
import type { RequestHeaders } from "./request-headers.js";

/** Bytes of a request that may be on their way unread. */
export const STREAM_WINDOW_BYTES: number = 256 * 1024;

/** Ends a response with its body; see {@link ServerStream.end}. */
export const NO_TRAILERS: Uint8Array = new Uint8Array(0);

/** Who serves a stream. None of these throw. */
export interface StreamHandler {
  /** Part of the body; {@link ServerStream.consumed} makes room for more. */
  data(chunk: Buffer): void;
  /** The body is whole. */
  ended(): void;
  /** All that was written has gone out, after some of it had to wait. */
  drained(): void;
  /** Nothing comes or goes any more; called once. */
  closed(): void;
}

/** What a stream needs of its connection. */
export interface StreamHost {
  readonly output: Output;
  /** Bytes that the peer takes, of all streams. */
  readonly window: number;
  /** Bytes that a frame to the peer may have. */
  readonly frameBytes: number;
  /** The first header block takes away the table that the peer keeps: see hpack/encoder. */
  headerBlock(block: Uint8Array): Uint8Array;
  /** So many bytes of a body were sent. */
  sent(bytes: number): void;
  /** The stream has more to send as soon as the connection has room. */
  wait(stream: ServerStream): void;
  /** Bytes kept for a slow peer: more, or fewer again. */
  kept(bytes: number): void;
  consumed(bytes: number): void;
  closed(stream: ServerStream): void;
}

/** One request and its answer (RFC 9113 §5), from the server's side. */
export class ServerStream {
  readonly id: number;
  readonly headers: RequestHeaders;
  /** When the request began, by `performance.now()`. */
  readonly openedAt: number = performance.now();
  readonly #host: StreamHost;
  #handler: StreamHandler | null = null;
  /** Bytes that the peer takes of this stream; below zero where it took back what it allowed. */
  #window: number;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #trailers: Uint8Array | null = null;
  #hasBegun = false;
  #hasEnded = false;
  #hasReceivedAll = false;
  #isClosed = false;
  #hasWaited = false;
  #received = 0;
  #keptBytes = 0;
  readonly #receiveWindow = new ReceiveWindow(STREAM_WINDOW_BYTES);

  constructor(id: number, headers: RequestHeaders, window: number, host: StreamHost) {
    this.id = id;
    this.headers = headers;
    this.#window = window;
    this.#host = host;
  }

  set handler(handler: StreamHandler) {
    this.#handler = handler;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The client will send no more. */
  get hasReceivedAll(): boolean {
    return this.#hasReceivedAll;
  }

  /** Bytes that whoever serves the stream keeps for it: of a message that is not whole, of its watches. */
  get keptBytes(): number {
    return this.#keptBytes;
  }

  set keptBytes(bytes: number) {
    if (this.#isClosed || bytes === this.#keptBytes) return;
    this.#host.kept(bytes - this.#keptBytes);
    this.#keptBytes = bytes;
  }

  /** Bytes of the answer that wait for the client to take them. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Headers, body and trailers: in one piece where the client takes them at once. */
  answer(headers: Uint8Array, body: Uint8Array, trailers: Uint8Array): void {
    const { length } = body;
    const host = this.#host;
    const fits = length <= this.#window && length <= host.window && length <= host.frameBytes;
    if (this.#hasBegun || !fits || !host.output.hasRoom()) {
      this.respond(headers);
      this.write(body);
      this.end(trailers);
      return;
    }
    const block = host.headerBlock(headers);
    const bytes = Buffer.allocUnsafe(
      3 * FRAME_HEADER_BYTES + block.length + length + trailers.length,
    );
    const { Headers, Data } = FrameType;
    let at = putFrameHeader(bytes, 0, block.length, Headers, Flag.EndHeaders, this.id);
    bytes.set(block, at);
    at = putFrameHeader(bytes, at + block.length, length, Data, 0, this.id);
    bytes.set(body, at);
    const last = Flag.EndHeaders | Flag.EndStream;
    at = putFrameHeader(bytes, at + length, trailers.length, Headers, last, this.id);
    bytes.set(trailers, at);
    this.#window -= length;
    host.sent(length);
    this.#hasBegun = true;
    host.output.add(bytes);
    this.#sentAll();
  }

  /** Sends the headers, if they are not yet. */
  respond(headers: Uint8Array): void {
    if (this.#hasBegun || this.#isClosed) return;
    this.#hasBegun = true;
    this.#sendHeaders(headers, Flag.EndHeaders);
  }

  /** Sends headers that are the whole answer. */
  respondOnly(headers: Uint8Array): void {
    if (this.#hasBegun || this.#isClosed) return;
    this.#hasBegun = true;
    this.#hasEnded = true;
    this.#sendHeaders(headers, Flag.EndHeaders | Flag.EndStream);
    this.#sentAll();
  }

  /** Sends a part of the body as soon as the client takes it; until then it is kept. */
  write(data: Uint8Array): void {
    if (this.#hasEnded || this.#isClosed || data.length === 0) return;
    this.#queue.push(data);
    this.#keep(data.length);
    if (this.#queue.length === 1) this.send();
  }

  /** Ends the answer, after all that was written. */
  end(trailers: Uint8Array): void {
    if (this.#hasEnded || this.#isClosed) return;
    this.#hasEnded = true;
    this.#trailers = trailers;
    if (this.#queue.length === 0) this.#sendTrailers(trailers);
  }

  /** Breaks the stream off. */
  reset(code: ErrorCode): void {
    if (this.#isClosed) return;
    this.#host.output.add(frame(FrameType.ResetStream, 0, this.id, uint32(code)));
    this.close();
  }

  /** So many bytes of the request need no room any more. */
  consumed(bytes: number): void {
    if (this.#isClosed) return;
    this.#host.consumed(bytes);
    const announced = this.#receiveWindow.consumed(bytes);
    if (announced === 0 || this.#hasReceivedAll) return;
    this.#host.output.add(frame(FrameType.WindowUpdate, 0, this.id, uint32(announced)));
  }

  // What follows is the connection's.

  /** Sends what may be sent now. */
  send(): void {
    const host = this.#host;
    for (;;) {
      const first = this.#queue[0];
      if (first === undefined) break;
      if (this.#window <= 0 || host.window <= 0 || !host.output.hasRoom()) {
        this.#hasWaited = true;
        // A window of its own is opened by a frame of its own.
        if (this.#window > 0) host.wait(this);
        return;
      }
      const length = Math.min(first.length, this.#window, host.window, host.frameBytes);
      const head = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
      putFrameHeader(head, 0, length, FrameType.Data, 0, this.id);
      host.output.add(head);
      host.output.add(first.subarray(0, length));
      this.#window -= length;
      host.sent(length);
      this.#keep(-length);
      if (length === first.length) this.#queue.shift();
      else this.#queue[0] = first.subarray(length);
    }
    if (this.#trailers !== null) this.#sendTrailers(this.#trailers);
    else if (this.#hasWaited) {
      this.#hasWaited = false;
      this.#handler?.drained();
    }
  }

  /** The peer takes so many bytes more, or fewer; false where that is more than there can be. */
  addWindow(bytes: number): boolean {
    this.#window += bytes;
    if (this.#window > WINDOW_BYTES_MAX) return false;
    if (bytes > 0 && this.#queue.length > 0) this.send();
    return true;
  }

  /**
   * Part of the body, of a frame of `size` bytes, or the end of the request, or both. Returns what is
   * wrong with it.
   */
  receive(chunk: Buffer | null, size: number, isLast: boolean): ErrorCode {
    const mayCome = this.#receiveWindow.received(size);
    if (this.#hasReceivedAll) return ErrorCode.StreamClosed;
    if (!mayCome) return ErrorCode.FlowControlError;
    const length = chunk?.length ?? 0;
    this.#received += length;
    this.#hasReceivedAll = isLast;
    const { contentLength } = this.headers;
    if (contentLength !== null) {
      const isWrong = isLast ? this.#received !== contentLength : this.#received > contentLength;
      if (isWrong) return ErrorCode.ProtocolError;
    }
    if (size > length) this.consumed(size - length);
    if (chunk !== null) this.#handler?.data(chunk);
    if (isLast && !this.#isClosed) this.#handler?.ended();
    return ErrorCode.NoError;
  }

  /** Nothing is sent or received any more. */
  close(): void {
    if (this.#isClosed) return;
    this.keptBytes = 0;
    this.#isClosed = true;
    this.#queue = [];
    if (this.#queuedBytes > 0) this.#keep(-this.#queuedBytes);
    const { unread } = this.#receiveWindow;
    if (unread > 0) this.#host.consumed(unread);
    this.#host.closed(this);
    this.#handler?.closed();
  }

  #keep(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#host.kept(bytes);
  }

  #sendHeaders(headers: Uint8Array, flags: number): void {
    const block = this.#host.headerBlock(headers);
    this.#host.output.add(frame(FrameType.Headers, flags, this.id, block));
  }

  #sendTrailers(trailers: Uint8Array): void {
    if (trailers === NO_TRAILERS)
      this.#host.output.add(frame(FrameType.Data, Flag.EndStream, this.id));
    else this.#sendHeaders(trailers, Flag.EndHeaders | Flag.EndStream);
    this.#sentAll();
  }

  /** A client that still sends is told to stop (RFC 9113 §8.1), so that the stream ends. */
  #sentAll(): void {
    this.#hasEnded = true;
    if (this.#hasReceivedAll) this.close();
    else this.reset(ErrorCode.NoError);
  }
}
