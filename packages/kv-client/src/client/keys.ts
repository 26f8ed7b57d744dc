import { Buffer } from "node:buffer";
import { KvError } from "../api/errors.js";
import type { Bytes } from "../api/types.js";
import type { BytesLike, KeySelector } from "./key-value.js";

/** Converts a key or value to bytes. Throws KvError if it is neither a string nor bytes. */
export function toBytes(value: BytesLike): Bytes {
  if (typeof value === "string") return Buffer.from(value, "utf8");
  // `instanceof` fails across realms, such as the VM contexts that tests run in.
  if (ArrayBuffer.isView(value)) return value;
  const given = value === null ? "null" : typeof value;
  const message = `a key or value must be a string or a Uint8Array, not ${given}; encode it first`;
  throw new KvError("invalid-options", message);
}

/** As a range end, this means no upper bound. */
const ALL: Bytes = Uint8Array.of(0);

/**
 * Returns the range end that selects exactly the keys with a prefix. For an empty or all-0xff
 * prefix, this is one zero byte, which means no upper bound.
 *
 * @example
 * ```ts
 * prefixEnd("a/"); // the bytes of "a0"
 * ```
 */
export function prefixEnd(prefix: BytesLike): Bytes {
  const end = Uint8Array.from(toBytes(prefix));
  for (let i = end.length - 1; i >= 0; i--) {
    const byte = end[i] as number;
    if (byte < 0xff) {
      end[i] = byte + 1;
      return end.subarray(0, i + 1);
    }
  }
  return ALL.slice();
}

/** Converts a key and selector to a request's `key` and `rangeEnd`. */
export function toInterval(
  key: BytesLike,
  selector: KeySelector | undefined,
): { readonly key: Bytes; readonly rangeEnd?: Bytes } {
  const bytes = toBytes(key);
  if (selector?.prefix === true) {
    // An empty prefix selects all keys. The smallest possible key is one zero byte.
    return { key: bytes.length === 0 ? ALL : bytes, rangeEnd: prefixEnd(bytes) };
  }
  if (selector?.rangeEnd === undefined) return { key: bytes };
  return { key: bytes, rangeEnd: toBytes(selector.rangeEnd) };
}
