import type { Duplex } from "node:stream";

/**
 * The first bytes of a direct connection, which shares its port with gRPC. No HTTP/1 method starts
 * this way, and the HTTP/2 preface continues differently.
 */
export const DIRECT_PREFACE: Buffer = Buffer.from("PRI flotilla-raft\r\n");

const LENGTH_BYTES = 4;
/** Messages up to this size are copied after their length prefix and sent in a single write. */
const JOINED_BYTES_MAX = 16 * 1024;
const EMPTY: Buffer = Buffer.alloc(0);

export interface DirectStreamOptions {
  readonly socket: Duplex;
  /** A longer message ends the connection. */
  readonly maxMessageBytes: number;
  /** Receives a message as a view of a larger buffer. If it throws, the connection is closed. */
  readonly onMessage: (bytes: Buffer) => void;
  readonly onDrain?: () => void;
  readonly onClose: () => void;
  /**
   * Idle milliseconds before a ping, and then before the connection is considered broken. Unset on
   * the side that answers pings.
   */
  readonly keepaliveMs?: number;
}

/**
 * Length-prefixed messages (u32, little-endian) on a socket, which is much cheaper than a gRPC
 * stream. An empty message is a ping, and is answered with an empty message.
 */
export class DirectStream {
  readonly #socket: Duplex;
  readonly #options: DirectStreamOptions;
  /** The incomplete message: its chunks, their total size and the size needed. */
  #parts: Buffer[] = [];
  #bytes = 0;
  #needed = LENGTH_BYTES;
  /** Whether data arrived since the last keepalive check, and whether a ping is outstanding. */
  #hasReceived = true;
  #isPingPending = false;

  constructor(options: DirectStreamOptions) {
    const { socket, onDrain, onClose, keepaliveMs } = options;
    this.#socket = socket;
    this.#options = options;
    // Every error is followed by "close", which reports it.
    socket.on("error", () => {});
    socket.once("close", onClose);
    if (onDrain) socket.on("drain", onDrain);
    socket.on("data", (chunk: Buffer) => this.#take(chunk));
    socket.resume();
    if (keepaliveMs === undefined) return;
    const timer = setInterval(() => this.#check(), keepaliveMs).unref();
    socket.once("close", () => clearInterval(timer));
  }

  /** Returns false if the socket's buffer is full. `onDrain` is called when it has room. */
  write(message: Buffer): boolean {
    const { length } = message;
    if (length <= JOINED_BYTES_MAX) {
      const joined = Buffer.allocUnsafe(LENGTH_BYTES + length);
      joined.writeUInt32LE(length, 0);
      message.copy(joined, LENGTH_BYTES);
      return this.#socket.write(joined);
    }
    const head = Buffer.allocUnsafe(LENGTH_BYTES);
    head.writeUInt32LE(length, 0);
    this.#socket.cork();
    this.#socket.write(head);
    const hasRoom = this.#socket.write(message);
    this.#socket.uncork();
    return hasRoom;
  }

  /** Flushes pending writes, then closes. */
  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /**
   * The keepalive check. It is needed besides gRPC's, as packet loss may hit only this connection.
   */
  #check(): void {
    if (this.#hasReceived) this.#isPingPending = false;
    else if (this.#isPingPending) this.destroy();
    else {
      this.#isPingPending = true;
      this.write(EMPTY);
    }
    this.#hasReceived = false;
  }

  #take(chunk: Buffer): void {
    this.#hasReceived = true;
    this.#parts.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return;
    let rest = this.#parts.length === 1 ? chunk : Buffer.concat(this.#parts);
    this.#needed = LENGTH_BYTES;
    try {
      while (rest.length >= LENGTH_BYTES) {
        const length = rest.readUInt32LE(0);
        if (length > this.#options.maxMessageBytes) throw new RangeError("the message is too long");
        this.#needed = LENGTH_BYTES + length;
        if (rest.length < this.#needed) break;
        if (length > 0) this.#options.onMessage(rest.subarray(LENGTH_BYTES, this.#needed));
        else if (this.#options.keepaliveMs === undefined) this.write(EMPTY);
        rest = rest.subarray(this.#needed);
        this.#needed = LENGTH_BYTES;
      }
    } catch {
      this.#socket.destroy();
      rest = EMPTY;
    }
    this.#parts = rest.length > 0 ? [rest] : [];
    this.#bytes = rest.length;
  }
}

/**
 * Routes a connection by its first bytes. A direct connection has its preface removed. A gRPC
 * connection is passed on with all its bytes unread.
 */
export function takeConnection(
  connection: Duplex,
  { direct, grpc }: { readonly direct: () => void; readonly grpc: () => void },
): void {
  let first = EMPTY;
  const ignore = (): void => {};
  const look = (chunk: Buffer): void => {
    first = first.length > 0 ? Buffer.concat([first, chunk]) : chunk;
    const known = Math.min(first.length, DIRECT_PREFACE.length);
    const isDirect = DIRECT_PREFACE.compare(first, 0, known, 0, known) === 0;
    if (isDirect && known < DIRECT_PREFACE.length) return;
    connection.off("data", look).off("error", ignore);
    connection.pause();
    const rest = isDirect ? first.subarray(known) : first;
    if (rest.length > 0) connection.unshift(rest);
    if (isDirect) direct();
    else grpc();
  };
  connection.on("error", ignore).on("data", look);
  connection.resume();
}
