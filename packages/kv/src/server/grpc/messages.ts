import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { CallError } from "./status.js";

/** gRPC's prefix of a message: a flag for compression, and the length. */
const PREFIX_BYTES = 5;
const NOTHING: Buffer = Buffer.alloc(0);

/**
 * Splits a byte stream into gRPC messages. An incomplete message is buffered in at most four times
 * its size. A message that arrived in one chunk is returned as a view of that chunk.
 */
export class MessageReader {
  readonly #maxBytes: number;
  /** The unread bytes are `#buffer[#start, #end)`. */
  #buffer: Buffer = NOTHING;
  #start = 0;
  #end = 0;
  /** Whether this reader allocated the buffer, and may therefore append to it. */
  #isOwn = false;

  readonly #usesGzip: boolean;
  /** Bytes of all messages that were decompressed since the caller reset this. */
  inflatedBytes = 0;

  /** `maxBytes` limits a message both before and after decompression. */
  constructor(maxBytes: number, usesGzip = false) {
    this.#maxBytes = maxBytes;
    this.#usesGzip = usesGzip;
  }

  /** Number of buffered bytes. */
  get bytes(): number {
    return this.#end - this.#start;
  }

  push(chunk: Buffer): void {
    if (this.bytes === 0) {
      this.#buffer = chunk;
      this.#start = 0;
      this.#end = chunk.length;
      this.#isOwn = false;
      return;
    }
    this.#makeRoom(chunk.length);
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** The next whole message, or null. @throws CallError for one that is too large or cannot be decompressed */
  next(): Buffer | null {
    if (this.bytes === 0) return null;
    const length = this.bytes < PREFIX_BYTES ? null : this.#length();
    if (length === null || this.bytes < PREFIX_BYTES + length) {
      // Copy the remainder, so that a few bytes do not pin the whole chunk.
      this.#makeRoom(0);
      return null;
    }
    const isCompressed = this.#buffer[this.#start] === 1;
    const from = this.#start + PREFIX_BYTES;
    const message = this.#buffer.subarray(from, from + length);
    this.#start = from + length;
    // Release the buffer, so that an idle stream holds no memory.
    if (this.bytes === 0) this.#buffer = NOTHING;
    return isCompressed ? this.#inflate(message) : message;
  }

  #inflate(compressed: Buffer): Buffer {
    try {
      const message = gunzipSync(compressed, { maxOutputLength: this.#maxBytes });
      this.inflatedBytes += message.length;
      return message;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== "ERR_BUFFER_TOO_LARGE") {
        throw new CallError(
          "Internal",
          `grpc: failed to decompress the received message: ${message}`,
        );
      }
      const tooLarge = `grpc: received message after decompression larger than max ${this.#maxBytes}`;
      throw new CallError("ResourceExhausted", tooLarge);
    }
  }

  #length(): number {
    const flag = this.#buffer[this.#start] as number;
    if (flag > 1)
      throw new CallError("Internal", `grpc: received unexpected payload format ${flag}`);
    if (flag === 1 && !this.#usesGzip) {
      throw new CallError("Internal", "grpc: compressed flag set with identity or empty encoding");
    }
    const length = this.#buffer.readUInt32BE(this.#start + 1);
    if (length <= this.#maxBytes) return length;
    const message = `grpc: received message larger than max (${length} vs. ${this.#maxBytes})`;
    throw new CallError("ResourceExhausted", message);
  }

  #makeRoom(more: number): void {
    // Compact once more than half has been read, to release the consumed part.
    const isMostlyRead = this.#start > this.bytes;
    if (this.#isOwn && !isMostlyRead && this.#end + more <= this.#buffer.length) return;
    const kept = this.#buffer.subarray(this.#start, this.#end);
    this.#buffer = Buffer.allocUnsafeSlow(2 * (kept.length + more));
    this.#buffer.set(kept);
    this.#start = 0;
    this.#end = kept.length;
    this.#isOwn = true;
  }
}

/** Returns a new buffer with the messages, each preceded by its gRPC prefix. */
export function framed(...messages: readonly Uint8Array[]): Buffer {
  let length = 0;
  for (const message of messages) length += PREFIX_BYTES + message.length;
  const frames = Buffer.allocUnsafe(length);
  let at = 0;
  for (const message of messages) {
    frames[at] = 0;
    frames.writeUInt32BE(message.length, at + 1);
    frames.set(message, at + PREFIX_BYTES);
    at += PREFIX_BYTES + message.length;
  }
  return frames;
}

/** Returns the gRPC prefix for a message that is written in pieces. */
export function framePrefix(pieces: readonly Uint8Array[]): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let length = 0;
  for (const piece of pieces) length += piece.length;
  prefix.writeUInt32BE(length, 1);
  return prefix;
}

/** Caches the last framed message, so that one sent to many streams is framed only once. */
export class SharedFrames {
  #message: Uint8Array | null = null;
  #frame: Buffer | null = null;

  of(message: Uint8Array): Buffer {
    if (this.#message === message && this.#frame !== null) return this.#frame;
    this.#message = message;
    this.#frame = framed(message);
    return this.#frame;
  }
}
