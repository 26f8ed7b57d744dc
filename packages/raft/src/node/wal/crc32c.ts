const CASTAGNOLI: Int32Array = crcTables(0x82f63b78);

/**
 * Builds the slicing-by-8 tables of a reflected polynomial: eight tables of 256 entries. Table k
 * gives the effect of a byte that is followed by k more bytes.
 */
export function crcTables(polynomial: number): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256]!;
    tables[at] = (before >>> 8) ^ tables[before & 255]!;
  }
  return tables;
}

/**
 * Computes the CRC-32C (Castagnoli, RFC 3720 B.4) of `bytes[start, end)`. `node:zlib`'s `crc32`
 * uses a different polynomial. Pass an earlier result as `previous` to continue it.
 *
 * @example
 * ```ts
 * crc32c(Buffer.from("123456789")).toString(16); // "e3069283"
 * ```
 */
export function crc32c(
  bytes: Uint8Array,
  start = 0,
  end: number = bytes.length,
  previous = 0,
): number {
  return crcBy(CASTAGNOLI, bytes, start, end, previous);
}

/** Computes a CRC eight bytes at a time, using tables `t` from {@link crcTables}. */
export function crcBy(
  t: Int32Array,
  bytes: Uint8Array,
  start: number,
  end: number,
  previous: number,
): number {
  let crc = ~previous;
  let at = start;
  for (const stop = end - 7; at < stop; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    crc =
      t[1792 + (crc & 255)]! ^
      t[1536 + ((crc >>> 8) & 255)]! ^
      t[1280 + ((crc >>> 16) & 255)]! ^
      t[1024 + (crc >>> 24)]! ^
      t[768 + bytes[at + 4]!]! ^
      t[512 + bytes[at + 5]!]! ^
      t[256 + bytes[at + 6]!]! ^
      t[bytes[at + 7]!]!;
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ t[(crc ^ bytes[at]!) & 255]!;
  return ~crc >>> 0;
}
