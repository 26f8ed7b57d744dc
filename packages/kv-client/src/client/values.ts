import { Buffer } from "node:buffer";
import { messageOf } from "@flotilla/internal";
import { KvError } from "../api/errors.js";
import type { KeyValuePair, PutResult } from "../api/types.js";
import type { BytesLike, KeyValue, PutOptions } from "./key-value.js";

/** Refuses bytes that are not UTF-8, and keeps a byte order mark, so that text is never changed. */
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns a pair's key as text. Bytes that are not UTF-8 become U+FFFD. */
export function keyOf(pair: KeyValuePair): string {
  return Buffer.from(pair.key).toString("utf8");
}

/**
 * Returns a pair's value as text, or null for null.
 *
 * @throws KvError `invalid-options` if the value is not UTF-8
 * @example
 * ```ts
 * const greeting = textOf(await kv.get("greeting")) ?? "hello";
 * ```
 */
export function textOf(pair: KeyValuePair): string;
export function textOf(pair: KeyValuePair | null): string | null;
export function textOf(pair: KeyValuePair | null): string | null {
  if (pair === null) return null;
  try {
    return utf8.decode(pair.value);
  } catch (cause) {
    const message = `the value of "${keyOf(pair)}" is not UTF-8 text; read its bytes from \`value\``;
    throw new KvError("invalid-options", message, { cause });
  }
}

/**
 * Parses a pair's value as JSON, or returns null for null. It does not check the type `T`.
 *
 * @throws KvError `bad-json`, which names the key, or as {@link textOf} does
 * @example
 * ```ts
 * const { kvs } = await kv.range("users/", { prefix: true });
 * const users = kvs.map((pair) => jsonOf<User>(pair));
 * ```
 */
export function jsonOf<T = unknown>(pair: KeyValuePair): T;
export function jsonOf<T = unknown>(pair: KeyValuePair | null): T | null;
export function jsonOf<T>(pair: KeyValuePair | null): T | null {
  if (pair === null) return null;
  const text = textOf(pair);
  try {
    return JSON.parse(text) as T;
  } catch (cause) {
    const message = `the value of "${keyOf(pair)}" is not JSON: ${messageOf(cause)}`;
    throw new KvError("bad-json", message, { cause });
  }
}

/**
 * Writes a value as `JSON.stringify` encodes it.
 *
 * @throws KvError `bad-json` if the value has no JSON form, and as `put` does
 * @example
 * ```ts
 * await putJson(kv, "users/7", { name: "Ada" });
 * ```
 */
export async function putJson(
  kv: KeyValue,
  key: BytesLike,
  value: unknown,
  options?: PutOptions,
): Promise<PutResult & { readonly revision: number }> {
  return await kv.put(key, toJson(value), options);
}

function toJson(value: unknown): string {
  try {
    const text: string | undefined = JSON.stringify(value);
    if (text === undefined) throw new TypeError(`it is of type ${typeof value}`);
    return text;
  } catch (cause) {
    throw new KvError("bad-json", `cannot encode the value as JSON: ${messageOf(cause)}`, {
      cause,
    });
  }
}
