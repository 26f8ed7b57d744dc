import { Buffer } from "node:buffer";

/**
 * A revision key is `main_sub`, eight bytes each, plus `t` for a tombstone. See etcd's
 * `mvcc/revision.go`.
 */
export const REVISION_BYTES = 17;
export const TOMBSTONE_BYTES: number = REVISION_BYTES + 1;
const SEPARATOR = 0x5f;
const TOMBSTONE = 0x74;

/** A change's position: its revision, and its index within that revision. */
export interface RevisionKey {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

export function encodeRevision({ main, sub, isTombstone }: RevisionKey): Buffer {
  const bytes = Buffer.allocUnsafe(isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES);
  writeUint64(bytes, main, 0);
  bytes[8] = SEPARATOR;
  writeUint64(bytes, sub, 9);
  if (isTombstone) bytes[REVISION_BYTES] = TOMBSTONE;
  return bytes;
}

/** Returns null if the bytes are not a revision key. */
export function decodeRevision(bytes: Buffer): RevisionKey | null {
  const isTombstone = bytes.length === TOMBSTONE_BYTES && bytes[REVISION_BYTES] === TOMBSTONE;
  if ((bytes.length !== REVISION_BYTES && !isTombstone) || bytes[8] !== SEPARATOR) return null;
  const main = Number(bytes.readBigUInt64BE(0));
  const sub = Number(bytes.readBigUInt64BE(9));
  return Number.isSafeInteger(main) && Number.isSafeInteger(sub)
    ? { main, sub, isTombstone }
    : null;
}

/** Writes two 32-bit halves, because BigInt is several times slower. */
function writeUint64(bytes: Buffer, value: number, at: number): void {
  bytes.writeUInt32BE(Math.floor(value / 0x1_0000_0000), at);
  bytes.writeUInt32BE(value >>> 0, at + 4);
}
