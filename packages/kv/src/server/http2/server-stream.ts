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

/** The receive window of each stream. */
export const STREAM_WINDOW_BYTES: number = 256 * 1024;

/** Ends a response with its body; see {@link ServerStream.end}. */
export const NO_TRAILERS: Uint8Array = new Uint8Array(0);

/** Handles a stream's events. The methods must not throw. */
export interface StreamHandler {
  /** Part of the body; {@link ServerStream.consumed} makes room for more. */
  data(chunk: Buffer): void;
  /** The request body is complete. */
  ended(): void;
  /** The write queue has emptied after being blocked. */
  drained(): void;
  /** The stream is closed. Called once. */
  closed(): void;
}

/** The connection interface that a stream uses. */
export interface StreamHost {
  readonly output: Output;
  /** The connection's send window. */
  readonly window: number;
  /** The peer's maximum frame size. */
  readonly frameBytes: number;
  /** Prefixes the connection's first header block with `NO_TABLE`; see hpack/encoder. */
  headerBlock(block: Uint8Array): Uint8Array;
  /** Records sent body bytes. */
  sent(bytes: number): void;
  /** Queues the stream to send again when the connection has room. */
  wait(stream: ServerStream): void;
  /** Accounts for buffered bytes, or releases them if negative. */
  kept(bytes: number): void;
  consumed(bytes: number): void;
  closed(stream: ServerStream): void;
}

/** The server side of an HTTP/2 stream: one request and its response (RFC 9113 §5). */
export class ServerStream {
  readonly id: number;
  readonly headers: RequestHeaders;
  /** When the request began, by `performance.now()`. */
  readonly openedAt: number = performance.now();
  readonly #host: StreamHost;
  #handler: StreamHandler | null = null;
  /** The stream's send window. It can be negative if the peer shrinks the initial window. */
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

  /** Memory that the handler holds for this stream, such as a partial message or watches. */
  get keptBytes(): number {
    return this.#keptBytes;
  }

  set keptBytes(bytes: number) {
    if (this.#isClosed || bytes === this.#keptBytes) return;
    this.#host.kept(bytes - this.#keptBytes);
    this.#keptBytes = bytes;
  }

  /** Response bytes waiting for flow control. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Sends headers, body and trailers, in a single buffer if flow control allows it. */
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

  /** Sends the headers, unless they were already sent. */
  respond(headers: Uint8Array): void {
    if (this.#hasBegun || this.#isClosed) return;
    this.#hasBegun = true;
    this.#sendHeaders(headers, Flag.EndHeaders);
  }

  /** Sends a response that consists only of headers. */
  respondOnly(headers: Uint8Array): void {
    if (this.#hasBegun || this.#isClosed) return;
    this.#hasBegun = true;
    this.#hasEnded = true;
    this.#sendHeaders(headers, Flag.EndHeaders | Flag.EndStream);
    this.#sentAll();
  }

  /** Queues part of the body and sends it as flow control allows. */
  write(data: Uint8Array): void {
    if (this.#hasEnded || this.#isClosed || data.length === 0) return;
    this.#queue.push(data);
    this.#keep(data.length);
    if (this.#queue.length === 1) this.send();
  }

  /** Ends the response after all queued data. */
  end(trailers: Uint8Array): void {
    if (this.#hasEnded || this.#isClosed) return;
    this.#hasEnded = true;
    this.#trailers = trailers;
    if (this.#queue.length === 0) this.#sendTrailers(trailers);
  }

  /** Aborts the stream with RST_STREAM. */
  reset(code: ErrorCode): void {
    if (this.#isClosed) return;
    this.#host.output.add(frame(FrameType.ResetStream, 0, this.id, uint32(code)));
    this.close();
  }

  /** Returns consumed request bytes to the receive windows. */
  consumed(bytes: number): void {
    if (this.#isClosed) return;
    this.#host.consumed(bytes);
    const announced = this.#receiveWindow.consumed(bytes);
    if (announced === 0 || this.#hasReceivedAll) return;
    this.#host.output.add(frame(FrameType.WindowUpdate, 0, this.id, uint32(announced)));
  }

  // The methods below are called by the connection.

  /** Sends as much queued data as flow control allows. */
  send(): void {
    const host = this.#host;
    for (;;) {
      const first = this.#queue[0];
      if (first === undefined) break;
      if (this.#window <= 0 || host.window <= 0 || !host.output.hasRoom()) {
        this.#hasWaited = true;
        // If the stream's own window is exhausted, its WINDOW_UPDATE resumes sending.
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

  /** Adjusts the send window. Returns false on overflow. */
  addWindow(bytes: number): boolean {
    this.#window += bytes;
    if (this.#window > WINDOW_BYTES_MAX) return false;
    if (bytes > 0 && this.#queue.length > 0) this.send();
    return true;
  }

  /**
   * Receives body data from a frame of `size` bytes, the end of the request, or both. Returns the
   * stream error, or `NoError`.
   */
  receive(chunk: Buffer | null, size: number, isLast: boolean): ErrorCode {
    const isAllowed = this.#receiveWindow.received(size);
    if (this.#hasReceivedAll) return ErrorCode.StreamClosed;
    if (!isAllowed) return ErrorCode.FlowControlError;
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

  /** Closes the stream and releases its buffers. */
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

  /** Finishes the response. If the client is still sending, resets the stream (RFC 9113 §8.1). */
  #sentAll(): void {
    this.#hasEnded = true;
    if (this.#hasReceivedAll) this.close();
    else this.reset(ErrorCode.NoError);
  }
}
