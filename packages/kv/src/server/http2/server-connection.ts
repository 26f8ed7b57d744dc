import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { FrameRateLimiter } from "./frame-rate-limiter.js";
import { FrameReader } from "./frame-reader.js";
import { HeaderReader } from "./header-reader.js";
import { type KeepAlive, Pings } from "./keep-alive.js";
import { KeptBytes } from "./kept-bytes.js";
import { Output } from "./output.js";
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

/** Reading pauses while more than this many response bytes are buffered for the client. */
const UNREAD_ANSWERS_BYTES = 1024 * 1024;
/** Time limit for the client's initial SETTINGS frame. */
const SILENCE_MS = 30_000;
/** Time that the client gets to close the connection after the server has ended it. */
const LINGER_MS = 1_000;
const PRIORITY_BYTES = 5;
const PING_BYTES = 8;

const SETTINGS_ACK = frame(FrameType.Settings, Flag.Ack, 0);

export interface ConnectionOptions {
  /** Memory used by all the server's connections. They share this object. */
  readonly kept: { bytes: number };
  readonly keepAlive: KeepAlive;
  /** Maximum concurrent streams; null for no limit. */
  readonly maxConcurrentStreams: number | null;
  /** Called for each new request. It must set the stream's handler or respond immediately. */
  readonly onStream: (stream: ServerStream) => void;
  readonly onClosed: () => void;
}

/**
 * The server side of an HTTP/2 connection over any duplex stream (RFC 9113), with flow control in
 * both directions. It does not push and ignores priorities. Protocol violations end the stream or
 * connection as the RFC specifies, and so do floods of valid frames.
 */
export class ServerConnection {
  readonly #socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #output: Output;
  readonly #pings: Pings;
  readonly #rateLimiter = new FrameRateLimiter();
  readonly #settings = new PeerSettings();
  readonly #headers = new HeaderReader();
  readonly #reader: FrameReader;
  readonly #streams: Streams;
  /** Runs until the client has sent its settings. */
  #silence: NodeJS.Timeout | null;
  /** Set while other connections have their turn. */
  #nextTurn: NodeJS.Immediate | null = null;
  #isClosing = false;
  /** True once no more input is processed. */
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
    this.#streams = new Streams(this.#output, this.#settings, this.#rateLimiter, {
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
    // Socket errors need no handling, because `close` follows.
    socket.on("error", () => {});
    socket.on("close", () => this.#closed());
    socket.resume();
  }

  /** Refuses new requests, and ends the connection when those in progress are complete. */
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

  /** Sends SETTINGS and enlarges the connection window, which has no setting of its own. */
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

  /** Processes a chunk or, if it is null, continues with buffered input. */
  #receive(chunk: Buffer | null): void {
    if (this.#isOver) return;
    let isLate: boolean;
    try {
      isLate = chunk === null ? this.#reader.resume() : this.#reader.push(chunk);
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
      // Always decode the block, because later ones depend on the HPACK state.
      this.#streams.headers(flags, id, this.#headers.read(bytes, start, end));
    } else if (type === FrameType.WindowUpdate) this.#streams.widen(id, bytes, start, end);
    else if (type === FrameType.ResetStream) this.#streams.wasReset(id, end - start);
    else if (type === FrameType.Priority) this.#prioritize(id, end - start);
    else if (type === FrameType.PushPromise) throw protocolError("PUSH_PROMISE from a client");
    else if (type > FrameType.Continuation) this.#rateLimiter.idle();
    else if (id !== 0) throw protocolError(`frame type ${type} is not allowed on a stream`);
    else if (type === FrameType.Settings) this.#set(flags, bytes, start, end);
    else if (type === FrameType.Ping) this.#ping(flags, bytes.subarray(start, end));
    // Only GOAWAY remains. The client will open no more streams and will disconnect.
    else this.#rateLimiter.idle();
  }

  #prioritize(id: number, size: number): void {
    if (id === 0) throw protocolError("PRIORITY frame on stream 0");
    if (size !== PRIORITY_BYTES) {
      throw new ConnectionError(ErrorCode.FrameSizeError, "invalid PRIORITY frame size");
    }
    this.#rateLimiter.idle();
  }

  #set(flags: number, bytes: Buffer, start: number, end: number): void {
    // SETTINGS frames are rate-limited, because each may affect every open stream.
    this.#rateLimiter.idle();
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
      this.#rateLimiter.idle();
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

  /**
   * Flushes and half-closes. Further input is discarded, so that the client can read the reason.
   */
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
