import { crc32 as zlibCrc32 } from "node:zlib";
import { crcBy, crcTables } from "./crc32c.js";

const IEEE: Int32Array = crcTables(0xedb88320);
/** Below this size, calling zlib costs more than it saves. */
const NATIVE_BYTES = 256;

/**
 * Computes the CRC-32 (ISO 3309) of `bytes[start, end)`. On large inputs it is four times as fast
 * as CRC-32C. Pass an earlier result as `previous` to continue it.
 */
export function crc32(
  bytes: Uint8Array,
  start = 0,
  end: number = bytes.length,
  previous = 0,
): number {
  if (end - start < NATIVE_BYTES) return crcBy(IEEE, bytes, start, end, previous);
  return zlibCrc32(bytes.subarray(start, end), previous);
}
