import { crc32c } from "node:zlib";
import { asArray, asBytes, asNumber, fromCbor, toCborSlice } from "./cbor.js";

/*
 * Each snapshot uses one call. The sender sends a hello, the envelope with the Snap message, the
 * chunks, and finally an empty chunk whose offset is the file's length.
 *
 * The receiver replies with its own hello and then requests each offset: first where an earlier
 * transfer stopped, then the next one after each chunk, or the same one if the chunk was corrupted.
 * At most one chunk is in flight.
 */

/** Bytes of the file per chunk. */
export const CHUNK: number = 1024 * 1024;

/** A received chunk of a snapshot file. */
export interface Chunk {
  readonly offset: number;
  readonly bytes: Uint8Array;
  /** True if its checksum matches. */
  readonly isIntact: boolean;
}

/** `[offset, CRC32C, bytes]` */
export function encodeChunk(offset: number, bytes: Uint8Array): Buffer {
  return toCborSlice([offset, crc32c(bytes), bytes]);
}

/** The bytes are a view into `message`. */
export function decodeChunk(message: Uint8Array): Chunk {
  const fields = asArray(fromCbor(message), 3, "snapshot chunk");
  const bytes = asBytes(fields[2], "bytes");
  const isIntact = asNumber(fields[1], "checksum") === crc32c(bytes);
  return { offset: asNumber(fields[0], "offset"), bytes, isIntact };
}

/** `[offset]`: the offset that the receiver requests next. */
export function encodeWanted(offset: number): Buffer {
  return toCborSlice([offset]);
}

export function decodeWanted(message: Uint8Array): number {
  return asNumber(asArray(fromCbor(message), 1, "wanted offset")[0], "wanted offset");
}
