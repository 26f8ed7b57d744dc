import type { Buffer } from "node:buffer";
import type { KvError } from "../../api/errors.js";
import type { ServerStream } from "../http2/server-stream.js";
import type { BidiMethod, RpcStream, RpcStreamHandler } from "../rpc/rpc.js";
import { type CallOrigin, GrpcCall } from "./call.js";
import { framed, MessageReader, type SharedFrames } from "./messages.js";
import { usesGzip } from "./request.js";
import { CallError } from "./status.js";

/** Bytes that a stream keeps for a caller that does not read; then it says that it is full. */
const BUFFER_BYTES = 256 * 1024;
/**
 * Bytes written in one turn, until the caller was offered them: a hundred watchers that are told of ten
 * changes are no sign of a slow one.
 */
const TURN_BYTES = 1024 * 1024;

export interface BidiOptions {
  readonly method: BidiMethod;
  readonly maxBytes: number;
  readonly frames: SharedFrames;
}

/**
 * A call with messages both ways. What is written in one turn goes to the transport in one piece: a
 * stream with a hundred watchers of a key has a hundred messages at a time.
 */
export class BidiCall extends GrpcCall implements RpcStream {
  readonly #method: BidiMethod;
  readonly #frames: SharedFrames;
  readonly #reader: MessageReader;
  #handler: RpcStreamHandler | null = null;
  #isPaused = false;
  /** Set until the next turn of the event loop, after a turn's worth of decompression. */
  #isYielding = false;
  /** Bytes of the request that came while it was not read. */
  #unread = 0;
  #isHalfClosed = false;
  #isFull = false;
  /** What the method keeps. */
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
    this.#goOn();
  }

  override closed(): void {
    super.closed();
    this.#letGo();
  }

  override finish(): void {
    super.finish();
    this.#letGo();
  }

  override fail(error: unknown): void {
    super.fail(error);
    this.#letGo();
  }

  write(message: Uint8Array): boolean {
    if (this.over) return false;
    if (this.#pending.length === 0) queueMicrotask(() => this.#flush());
    this.#pending.push(message);
    this.#pendingBytes += message.length;
    // Who was told so waits for `drained`, whoever finds room before.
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
    this.#goOn();
  }

  /** Whoever does not take answers is not read either: these would pile up. */
  get #isHeld(): boolean {
    return this.#isPaused || this.#isFull || this.#isYielding;
  }

  #goOn(): void {
    if (this.#isHeld) return;
    this.stream.consumed(this.#unread);
    this.#unread = 0;
    // What was read already comes in a turn of its own: this may be called from within a message.
    setImmediate(() => this.#read());
  }

  /** What the method holds is free at once, however long the client takes to read the last of it. */
  #letGo(): void {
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
    // Nothing had to wait, so that nobody else will tell of room.
    if (this.#isFull && this.stream.queuedBytes === 0) setImmediate(() => this.drained());
  }

  /** Hands on what is whole, as long as it is wanted. */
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
      this.#goOn();
    });
  }

  #endOfInput(): void {
    this.#isHalfClosed = false;
    if (this.#reader.bytes > 0) throw new CallError("Internal", "the last message is incomplete");
    this.#handler?.halfClosed();
  }
}
