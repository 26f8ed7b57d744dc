import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { FrameReader } from "./frame-reader.js";
import { HeaderReader } from "./header-reader.js";
import { type KeepAlive, Pings } from "./keep-alive.js";
import { KeptBytes } from "./kept-bytes.js";
import { Output } from "./output.js";
import { Patience } from "./patience.js";
import { PeerSettings } from "./peer-settings.js";
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  frame,
  protocolError,
  Setting,
  uint32,
  WINDOW_BYTES,
} from "./protocol.js";
import { HEADER_LIST_BYTES } from "./request-headers.js";
import { type ServerStream, STREAM_WINDOW_BYTES } from "./server-stream.js";
import { CONNECTION_WINDOW_BYTES, Streams } from "./streams.js";

/** Bytes that wait for a client that does not read; then it is not read either. */
const UNREAD_ANSWERS_BYTES = 1024 * 1024;
/** A client must have sent its settings by then, milliseconds. */
const SILENCE_MS = 30_000;
/** How long a client may take to hang up once it was told to, milliseconds. */
const LINGER_MS = 1_000;
const PRIORITY_BYTES = 5;
const PING_BYTES = 8;

const SETTINGS_ACK = frame(FrameType.Settings, Flag.Ack, 0);

export interface ConnectionOptions {
  /** What all connections of the server keep in memory: the same object for each. */
  readonly kept: { bytes: number };
  readonly keepAlive: KeepAlive;
  /** Streams open at a time; null for any number. */
  readonly maxConcurrentStreams: number | null;
  /** A request has begun: whoever serves it is made its handler, or it is answered at once. */
  readonly onStream: (stream: ServerStream) => void;
  readonly onClosed: () => void;
}

/**
 * The server's side of an HTTP/2 connection over any duplex (RFC 9113): requests, answers, flow control
 * both ways. Nothing is pushed, priorities are not heeded. What breaks the rules ends the stream or the
 * connection, as the RFC says, and so do floods of what the rules allow.
 */
export class ServerConnection {
  readonly #socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #output: Output;
  readonly #pings: Pings;
  readonly #patience = new Patience();
  readonly #settings = new PeerSettings();
  readonly #headers = new HeaderReader();
  readonly #reader: FrameReader;
  readonly #streams: Streams;
  /** Runs until the client has sent its settings. */
  #silence: NodeJS.Timeout | null;
  /** Set while other connections have their turn. */
  #nextTurn: NodeJS.Immediate | null = null;
  #isClosing = false;
  /** Nothing is read any more. */
  #isOver = false;

  constructor(socket: Duplex, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#output = new Output(socket, () => this.#hasRoom());
    this.#pings = new Pings(
      options.keepAlive,
      () => this.#output.add(frame(FrameType.Ping, 0, 0, Buffer.alloc(PING_BYTES))),
      () => socket.destroy(),
    );
    this.#streams = new Streams(this.#output, this.#settings, this.#patience, {
      kept: new KeptBytes(options.kept),
      maxConcurrentStreams: options.maxConcurrentStreams,
      onStream: options.onStream,
      onAnswer: () => this.#pings.answered(),
      onNone: () => {
        if (this.#isClosing) this.#end();
      },
    });
    this.#reader = new FrameReader((type, flags, id, bytes, start, end) => {
      this.#frame(type, flags, id, bytes, start, end);
    });
    this.#silence = setTimeout(() => socket.destroy(), SILENCE_MS).unref();
    this.#greet();
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    // A connection that breaks is its client's affair; that it is gone, `close` tells.
    socket.on("error", () => {});
    socket.on("close", () => this.#closed());
    socket.resume();
  }

  /** Takes no more requests; the connection ends when those under way are answered. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#streams.close();
    this.#goAway(ErrorCode.NoError, "");
    if (this.#streams.size === 0) this.#end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** SETTINGS, and a wider window for the connection, which no setting is about. */
  #greet(): void {
    const { maxConcurrentStreams } = this.#options;
    const settings: [id: number, value: number][] = [
      [Setting.InitialWindowSize, STREAM_WINDOW_BYTES],
      [Setting.MaxHeaderListSize, HEADER_LIST_BYTES],
    ];
    if (maxConcurrentStreams !== null) {
      settings.push([Setting.MaxConcurrentStreams, maxConcurrentStreams]);
    }
    const entries = settings.map(([id, value]) => Buffer.concat([Buffer.of(0, id), uint32(value)]));
    this.#output.add(frame(FrameType.Settings, 0, 0, Buffer.concat(entries)));
    const wider = uint32(CONNECTION_WINDOW_BYTES - WINDOW_BYTES);
    this.#output.add(frame(FrameType.WindowUpdate, 0, 0, wider));
  }

  /** Null: what has come before, and had to wait. */
  #receive(chunk: Buffer | null): void {
    if (this.#isOver) return;
    let isLate: boolean;
    try {
      isLate = chunk === null ? this.#reader.goOn() : this.#reader.push(chunk);
    } catch (error) {
      const isKnown = error instanceof ConnectionError;
      this.#goAway(isKnown ? error.code : ErrorCode.InternalError, isKnown ? error.message : "");
      this.#end();
      return;
    }
    if (this.#output.length > UNREAD_ANSWERS_BYTES) {
      this.#socket.pause();
      this.#output.awaitRoom();
    } else if (isLate) {
      this.#socket.pause();
      this.#nextTurn ??= setImmediate(() => {
        this.#nextTurn = null;
        this.#receive(null);
      });
    } else if (chunk === null) this.#socket.resume();
  }

  #frame(type: number, flags: number, id: number, bytes: Buffer, start: number, end: number): void {
    if (this.#isOver) return;
    if (this.#silence !== null) {
      if (type !== FrameType.Settings) throw protocolError("the first frame is not SETTINGS");
      clearTimeout(this.#silence);
      this.#silence = null;
    }
    if (type === FrameType.Data) this.#streams.data(flags, id, bytes, start, end);
    else if (type === FrameType.Headers) {
      // Read in any case: the next block builds on it.
      this.#streams.headers(flags, id, this.#headers.read(bytes, start, end));
    } else if (type === FrameType.WindowUpdate) this.#streams.widen(id, bytes, start, end);
    else if (type === FrameType.ResetStream) this.#streams.wasReset(id, end - start);
    else if (type === FrameType.Priority) this.#prioritize(id, end - start);
    else if (type === FrameType.PushPromise) throw protocolError("PUSH_PROMISE from a client");
    else if (type > FrameType.Continuation) this.#patience.idle();
    else if (id !== 0) throw protocolError(`frame type ${type} is not allowed on a stream`);
    else if (type === FrameType.Settings) this.#set(flags, bytes, start, end);
    else if (type === FrameType.Ping) this.#ping(flags, bytes.subarray(start, end));
    // That leaves GOAWAY: the client will begin no more streams, and hang up.
    else this.#patience.idle();
  }

  #prioritize(id: number, size: number): void {
    if (id === 0) throw protocolError("PRIORITY frame on stream 0");
    if (size !== PRIORITY_BYTES) {
      throw new ConnectionError(ErrorCode.FrameSizeError, "invalid PRIORITY frame size");
    }
    this.#patience.idle();
  }

  #set(flags: number, bytes: Buffer, start: number, end: number): void {
    // Each may be about every open stream.
    this.#patience.idle();
    if (flags & Flag.Ack) {
      if (start !== end)
        throw new ConnectionError(ErrorCode.FrameSizeError, "SETTINGS ACK with a payload");
      return;
    }
    const before = this.#settings.windowBytes;
    this.#settings.read(bytes, start, end);
    this.#output.add(SETTINGS_ACK);
    const wider = this.#settings.windowBytes - before;
    if (wider !== 0) this.#streams.widenAll(wider);
  }

  #ping(flags: number, payload: Buffer): void {
    if (payload.length !== PING_BYTES) {
      throw new ConnectionError(ErrorCode.FrameSizeError, "invalid PING frame size");
    }
    if (flags & Flag.Ack) {
      this.#patience.idle();
      this.#pings.acknowledged();
    } else if (this.#pings.received(performance.now())) {
      this.#output.add(frame(FrameType.Ping, Flag.Ack, 0, payload));
    } else throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too_many_pings");
  }

  #hasRoom(): void {
    if (this.#socket.isPaused() && this.#nextTurn === null) this.#receive(null);
    this.#streams.sendWaiting();
  }

  #goAway(code: ErrorCode, why: string): void {
    const payload = Buffer.concat([uint32(this.#streams.last), uint32(code), Buffer.from(why)]);
    this.#output.add(frame(FrameType.GoAway, 0, 0, payload));
  }

  /** Sends what there is and hangs up; what still comes is thrown away, so that the client reads why. */
  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#output.flush();
    this.#socket.end();
    this.#socket.resume();
    const late = setTimeout(() => this.#socket.destroy(), LINGER_MS).unref();
    this.#socket.once("close", () => clearTimeout(late));
  }

  #closed(): void {
    this.#isOver = true;
    this.#pings.stop();
    if (this.#silence !== null) clearTimeout(this.#silence);
    this.#streams.abort();
    this.#options.onClosed();
  }
}
