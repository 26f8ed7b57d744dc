import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";

/** Streams wait while more than this many bytes are buffered for the peer. */
const ROOM_BYTES = 256 * 1024;

/** A connection's write buffer. Everything added in one event loop turn goes out in one write. */
export class Output {
  readonly #socket: Duplex;
  readonly #onRoom: () => void;
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #isAwaited = false;

  /** `onRoom` is called when there is room again, after {@link hasRoom} said that there was none. */
  constructor(socket: Duplex, onRoom: () => void) {
    this.#socket = socket;
    this.#onRoom = onRoom;
    socket.on("drain", () => this.#notifyRoom());
  }

  /** Bytes buffered for the peer. */
  get length(): number {
    return this.#socket.writableLength + this.#bytes;
  }

  /** False while the peer does not read as fast as it is written to. */
  hasRoom(): boolean {
    if (this.length <= ROOM_BYTES) return true;
    this.#isAwaited = true;
    return false;
  }

  /** Requests an `onRoom` call. */
  awaitRoom(): void {
    this.#isAwaited = true;
  }

  add(piece: Uint8Array): void {
    // The tick runs after pending promise callbacks, so it flushes all responses of this turn.
    if (this.#bytes === 0) process.nextTick(flush, this);
    this.#pieces.push(piece);
    this.#bytes += piece.length;
  }

  flush(): void {
    const pieces = this.#pieces;
    const [first] = pieces;
    if (first === undefined) return;
    const bytes = this.#bytes;
    this.#pieces = [];
    this.#bytes = 0;
    if (!this.#socket.writable) return;
    this.#socket.write(pieces.length === 1 ? first : Buffer.concat(pieces, bytes));
    // If the kernel took everything, no `drain` follows. Resume in a new turn, for fairness.
    if (this.#isAwaited) setImmediate(() => this.#notifyRoom());
  }

  #notifyRoom(): void {
    if (!this.#isAwaited || this.length > ROOM_BYTES) return;
    this.#isAwaited = false;
    this.#onRoom();
  }
}

function flush(output: Output): void {
  output.flush();
}
