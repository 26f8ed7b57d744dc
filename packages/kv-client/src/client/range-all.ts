import { Buffer } from "node:buffer";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { KeyValuePair } from "../api/types.js";
import { RANGE_ALL_OPTIONS } from "../known-options.js";
import type { BytesLike, KeyValue, RangeOptions } from "./key-value.js";
import { toBytes, toInterval } from "./keys.js";

/** Default page size. */
const PAGE_KEYS = 1000;
const ZERO = Uint8Array.of(0);

/** Options of {@link rangeAll}. */
export interface RangeAllOptions
  extends Omit<RangeOptions, "limit" | "sortOrder" | "sortTarget" | "countOnly"> {
  /** Keys per request; 1,000 by default. */
  readonly pageKeys?: number;
}

/**
 * Yields every pair of a range in key order, at one revision, reading one page at a time. Throws
 * `compacted` if that revision is compacted during the iteration.
 *
 * @example
 * ```ts
 * for await (const { key, value } of rangeAll(kv, "users/", { prefix: true })) index(key, value);
 * ```
 */
export async function* rangeAll(
  kv: KeyValue,
  key: BytesLike,
  options: RangeAllOptions = {},
): AsyncGenerator<KeyValuePair, void, undefined> {
  warnOfUnknownOptions("rangeAll", options, RANGE_ALL_OPTIONS);
  const { pageKeys = PAGE_KEYS, prefix: _prefix, rangeEnd: _rangeEnd, ...rest } = options;
  const { key: first, ...end } = toInterval(key, options);
  let from = first;
  let revision = options.revision ?? 0;
  for (;;) {
    const page = await kv.range(from, { ...rest, ...end, revision, limit: pageKeys });
    yield* page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    if (revision <= 0) revision = page.revision;
    // The smallest key after the last one.
    from = Buffer.concat([toBytes(last.key), ZERO]);
  }
}
