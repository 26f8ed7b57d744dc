import { Buffer } from "node:buffer";
import type {
  Bytes,
  LimitChange,
  PrefixLimits,
  PrefixUsage,
  PutRequest,
} from "@flotilla/kv-client";
import { KvError, prefixEnd } from "@flotilla/kv-client";
import { isLive } from "../store/index/key-index-node.js";
import { type Key, type KeyRange, keyBytes, toKey } from "../store/key-range.js";
import type { Keyspace } from "../store/keyspace.js";

/** Maximum number of prefixes with limits. */
const LIMITED_MAX = 10_000;

/** A prefix's key range and limits. */
export interface Limited {
  readonly range: KeyRange;
  readonly limits: PrefixLimits;
}

/** The usage that a command's puts would add to a prefix. */
interface Growth {
  bytes: number;
  keys: number;
}

/**
 * Per-prefix limits. They are replicated like keys, so this class is deterministic and uses no
 * clock. If prefixes are nested, all their limits apply.
 */
export class LimitState {
  readonly #limited = new Map<Key, Limited>();
  /** The distinct prefix lengths, in ascending order. */
  #lengths: readonly number[] = [];

  get size(): number {
    return this.#limited.size;
  }

  /** Returns the limits, sorted by prefix. */
  list(): readonly Limited[] {
    return [...this.#limited.values()].sort((a, b) => (a.range.from < b.range.from ? -1 : 1));
  }

  /**
   * Sets a prefix's limits, or removes them if all are zero. If it throws KvError, nothing has
   * changed. The numbers are not validated here, because every member must apply an old log
   * identically, whatever it contains.
   */
  set({ prefix, limits }: LimitChange): void {
    const { bytes = 0, keys = 0, requestsPerSecond = 0, watches = 0 } = limits;
    const from = toKey(prefix);
    if (bytes + keys + requestsPerSecond + watches === 0) this.#limited.delete(from);
    else {
      if (this.size >= LIMITED_MAX && !this.#limited.has(from)) {
        throw new KvError("too-many-limits");
      }
      const end = toKey(prefixEnd(Buffer.from(prefix)));
      // An empty or all-0xff prefix has no upper bound.
      const range = { from, to: end === "\0" ? null : end };
      this.#limited.set(from, { range, limits });
    }
    this.#lengths = [...new Set([...this.#limited.keys()].map(({ length }) => length))].sort(
      (a, b) => a - b,
    );
  }

  /** Returns the limited prefixes that contain the whole range. */
  over(range: KeyRange): readonly Limited[] {
    const found: Limited[] = [];
    for (const length of this.#lengths) {
      if (length > range.from.length) break;
      const limited = this.#limited.get(range.from.slice(0, length));
      if (limited === undefined) continue;
      const { to } = limited.range;
      if (to === null || (range.to !== null && range.to <= to)) found.push(limited);
    }
    return found;
  }

  /**
   * Throws KvError `prefix-quota` if a command's puts would exceed a prefix's limits. Deletes in
   * the same transaction are not credited. Puts that do not increase usage always pass.
   */
  checkPuts(keyspace: Keyspace, puts: readonly PutRequest[]): void {
    if (this.size === 0) return;
    const growing = new Map<Limited, Growth>();
    for (const put of puts) this.#addPut(keyspace, put, growing);
    for (const [{ range, limits }, growth] of growing) {
      const { index } = keyspace;
      const { bytes = 0, keys = 0 } = limits;
      const hasKeys = keys > 0 && growth.keys > 0;
      if (hasKeys && index.countLive(range) + growth.keys > keys) throw new KvError("prefix-quota");
      const hasBytes = bytes > 0 && growth.bytes > 0;
      if (hasBytes && index.liveBytes(range) + growth.bytes > bytes) {
        throw new KvError("prefix-quota");
      }
    }
  }

  #addPut(keyspace: Keyspace, put: PutRequest, growing: Map<Limited, Growth>): void {
    const key = toKey(put.key);
    const over = this.over({ from: key, to: `${key}\0` });
    if (over.length === 0) return;
    const entry = keyspace.index.get(key);
    const isNew = entry === undefined || !isLive(entry);
    const before = isNew ? 0 : keyspace.table.length(entry);
    const after = put.ignoreValue ? before : key.length + put.value.length;
    for (const limited of over) {
      const growth = growing.getOrInsert(limited, { bytes: 0, keys: 0 });
      growth.bytes += after - before;
      growth.keys += Number(isNew);
    }
  }
}

/** Returns a prefix's limits and current usage. */
export function usageOf({ index }: Keyspace, { range, limits }: Limited): PrefixUsage {
  const prefix = keyBytes(range.from);
  return {
    prefix,
    limits: { ...limits },
    bytes: index.liveBytes(range),
    keys: index.countLive(range),
  };
}

/** A key or key range in the form used by requests. */
export type RequestedKeys = { readonly key: Bytes; readonly rangeEnd?: Bytes | undefined };
