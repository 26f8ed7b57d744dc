import type { Buffer } from "node:buffer";
import type { KvError } from "@flotilla/kv-client";
import type { ServerStream } from "../http2/server-stream.js";
import type { BidiMethod, RpcStream, RpcStreamHandler } from "../rpc/rpc.js";
import { type CallOrigin, GrpcCall } from "./call.js";
import { framed, MessageReader, type SharedFrames } from "./messages.js";
import { usesGzip } from "./request.js";
import { CallError } from "./status.js";

/** Bytes queued for a slow client before the stream reports that it is full. */
const BUFFER_BYTES = 256 * 1024;
/**
 * Limit on bytes written in one turn, before the client could read any. It is higher than
 * `BUFFER_BYTES`, because a burst (100 watchers, 10 changes) does not indicate a slow client.
 */
const TURN_BYTES = 1024 * 1024;

export interface BidiOptions {
  readonly method: BidiMethod;
  readonly maxBytes: number;
  readonly frames: SharedFrames;
}

/**
 * A bidirectional call. Messages written in one turn go to the transport together, because a stream
 * with 100 watchers of a key produces 100 messages at once.
 */
export class BidiCall extends GrpcCall implements RpcStream {
  readonly #method: BidiMethod;
  readonly #frames: SharedFrames;
  readonly #reader: MessageReader;
  #handler: RpcStreamHandler | null = null;
  #isPaused = false;
  /** Set until the next turn of the event loop, after a turn's worth of decompression. */
  #isYielding = false;
  /** Request bytes received while reading was paused. */
  #unread = 0;
  #isHalfClosed = false;
  #isFull = false;
  /** Memory that the method holds for this stream. */
  #keptBytes = 0;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;

  constructor(stream: ServerStream, origin: CallOrigin, { method, maxBytes, frames }: BidiOptions) {
    super(stream, origin);
    this.#method = method;
    this.#frames = frames;
    this.#reader = new MessageReader(maxBytes, usesGzip(stream.headers));
  }

  protected override serve(): void {
    this.#handler = this.#method.open(this);
  }

  data(chunk: Buffer): void {
    if (this.over) return;
    this.#reader.push(chunk);
    if (this.#isHeld) this.#unread += chunk.length;
    else this.stream.consumed(chunk.length);
    this.#read();
  }

  ended(): void {
    this.#isHalfClosed = true;
    this.#read();
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#handler?.drained();
    this.#resume();
  }

  override closed(): void {
    super.closed();
    this.#releaseMethod();
  }

  override finish(): void {
    super.finish();
    this.#releaseMethod();
  }

  override fail(error: unknown): void {
    super.fail(error);
    this.#releaseMethod();
  }

  write(message: Uint8Array): boolean {
    if (this.over) return false;
    if (this.#pending.length === 0) queueMicrotask(() => this.#flush());
    this.#pending.push(message);
    this.#pendingBytes += message.length;
    // Stay full until `drained`, because a writer that saw false is waiting for it.
    this.#isFull ||= this.stream.queuedBytes >= BUFFER_BYTES || this.#pendingBytes >= TURN_BYTES;
    return !this.#isFull;
  }

  keeps(bytes: number): void {
    this.#keptBytes = bytes;
  }

  end(error?: KvError): void {
    this.#flush();
    if (error === undefined) this.finish();
    else this.fail(error);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#resume();
  }

  /** True while reading is paused. Responses would pile up for a client that does not read. */
  get #isHeld(): boolean {
    return this.#isPaused || this.#isFull || this.#isYielding;
  }

  #resume(): void {
    if (this.#isHeld) return;
    this.stream.consumed(this.#unread);
    this.#unread = 0;
    // Process buffered messages in a new turn, because this may run inside a message handler.
    setImmediate(() => this.#read());
  }

  /** Releases the method's resources now, without waiting for the client to finish reading. */
  #releaseMethod(): void {
    const handler = this.#handler;
    this.#handler = null;
    handler?.closed();
  }

  #flush(): void {
    const messages = this.#pending;
    const [first] = messages;
    if (first === undefined) return;
    this.#pending = [];
    this.#pendingBytes = 0;
    if (this.over) return;
    this.begin();
    this.stream.write(messages.length === 1 ? this.#frames.of(first) : framed(...messages));
    // Nothing was queued, so the stream will not call `drained` itself.
    if (this.#isFull && this.stream.queuedBytes === 0) setImmediate(() => this.drained());
  }

  /** Passes complete messages to the handler until reading is paused. */
  #read(): void {
    try {
      while (!this.#isHeld && !this.over && this.#handler !== null) {
        const message = this.#reader.next();
        if (message === null) break;
        this.#handler.message(message);
        if (this.#reader.inflatedBytes >= TURN_BYTES) this.#yield();
      }
      this.stream.keptBytes = this.#reader.bytes + this.#keptBytes;
      if (this.#isHalfClosed && !this.#isHeld && !this.over) this.#endOfInput();
    } catch (error) {
      this.fail(error);
    }
  }

  /** A few frames can inflate to hundreds of MiB, which must not block other clients. */
  #yield(): void {
    this.#reader.inflatedBytes = 0;
    this.#isYielding = true;
    setImmediate(() => {
      this.#isYielding = false;
      this.#resume();
    });
  }

  #endOfInput(): void {
    this.#isHalfClosed = false;
    if (this.#reader.bytes > 0) throw new CallError("Internal", "the last message is incomplete");
    this.#handler?.halfClosed();
  }
}
