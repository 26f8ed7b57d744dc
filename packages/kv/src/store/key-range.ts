import type { Bytes } from "@flotilla/kv-client";

/**
 * A key as a latin1 string with one character per byte. V8 stores such strings compactly, compares
 * them quickly and can use them as map keys.
 */
export type Key = string;

/** The keys `from` ≤ key < `to`; without an upper end when `to` is null. */
export interface KeyRange {
  readonly from: Key;
  readonly to: Key | null;
}

interface Latin1 {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
}

// An old Buffer method that works on any Uint8Array. Using `Buffer.from(view)` is 4× slower.
const { latin1Slice } = Buffer.prototype as unknown as Latin1;

/** Converts bytes to a {@link Key}. */
export function toKey(bytes: Bytes): Key {
  return latin1Slice.call(bytes, 0, bytes.length);
}

/** Returns a key's bytes in a new array. */
export function keyBytes(key: Key): Bytes {
  const bytes = new Uint8Array(key.length);
  for (let i = 0; i < key.length; i++) bytes[i] = key.charCodeAt(i);
  return bytes;
}

/** Whether `rangeEnd` selects a single key, by being absent or empty. */
export function isSingle(rangeEnd: Bytes | undefined): boolean {
  return rangeEnd === undefined || rangeEnd.length === 0;
}

/** As in etcd, an empty `rangeEnd` selects only `key`, and a zero byte all keys from `key` on. */
export function toRange(key: Bytes, rangeEnd: Bytes | undefined): KeyRange {
  const from = toKey(key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return { from, to: `${from}\0` };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { from, to: null };
  return { from, to: toKey(rangeEnd) };
}

/** True for an interval that no key can be in: its end is not after its start. */
export function isEmptyRange(range: KeyRange): boolean {
  return range.to !== null && range.to <= range.from;
}

/** True when `key` is in `range`. */
export function inRange(range: KeyRange, key: Key): boolean {
  return key >= range.from && (range.to === null || key < range.to);
}
