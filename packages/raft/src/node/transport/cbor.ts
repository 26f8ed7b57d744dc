import { Encoder, type Options } from "cbor-x";

/**
 * The shared cbor-x configuration: plain arrays, 64-bit integers as numbers and untagged byte
 * strings. The record extension is off, because both sides would have to keep its tables in sync.
 * Integers from 2^32 on are encoded as float64, which is exact up to 2^53. Decoded byte strings are
 * views of the input.
 */
const settings: Options & { int64AsNumber: boolean } = {
  useRecords: false,
  mapsAsObjects: false,
  // Missing in cbor-x's own types.
  int64AsNumber: true,
  tagUint8Array: false,
  structuredClone: false,
};
const coder: Encoder = new Encoder(settings);

/** Encodes a value into its own buffer. cbor-x itself returns slices of a shared slab. */
export function toCbor(value: unknown): Uint8Array {
  return Uint8Array.from(coder.encode(value));
}

/** Encodes a value into a slice of a shared slab. Use it only for data that is sent immediately. */
export function toCborSlice(value: unknown): Buffer {
  return coder.encode(value);
}

/** Throws on malformed input. */
export function fromCbor(bytes: Uint8Array): unknown {
  return coder.decode(bytes);
}

/** The value if it is an array of at least `length`, else an error naming `what`. */
export function asArray(value: unknown, length: number, what: string): readonly unknown[] {
  if (Array.isArray(value) && value.length >= length) return value;
  throw new TypeError(`${what}: expected an array of ${length} or more`);
}

export function asNumber(value: unknown, what: string): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  throw new TypeError(`${what}: expected a safe integer`);
}

export function asString(value: unknown, what: string): string {
  if (typeof value === "string") return value;
  throw new TypeError(`${what}: expected text`);
}

export function asBoolean(value: unknown, what: string): boolean {
  if (typeof value === "boolean") return value;
  throw new TypeError(`${what}: expected a boolean`);
}

export function asBytes(value: unknown, what: string): Uint8Array {
  if (value instanceof Uint8Array) return value;
  throw new TypeError(`${what}: expected bytes`);
}
