import { Buffer } from "node:buffer";
import { KvError } from "../api/errors.js";
import type {
  Bytes,
  Compare,
  KeyValuePair,
  RequestOp,
  ResponseOp,
  TxnRequest,
  WatchEvent,
} from "../api/types.js";
import type { BytesLike, KeySelector, KeyValue, Transaction, WatchBatch } from "./key-value.js";
import { prefixEnd, toBytes, toInterval } from "./keys.js";

/**
 * Presents the keys under a prefix as a separate store, like `namespace` in etcd's clientv3. The
 * prefix is added to requests and removed from responses. Leases are shared with the whole store. A
 * key equal to the prefix itself is not included.
 *
 * @example
 * ```ts
 * const mine = withPrefix(kv, "tenants/7/");
 * await mine.put("name", "Ada"); // tenants/7/name
 * ```
 */
export function withPrefix(kv: KeyValue, prefix: BytesLike): KeyValue {
  const space = new Namespace(prefix);
  return {
    ...(kv.closing === undefined ? {} : { closing: kv.closing }),
    range: async (key, options = {}) => {
      const result = await kv.range(...space.selected(key, options));
      return { ...result, kvs: result.kvs.map((pair) => space.outer(pair)) };
    },
    get: async (key, options) => {
      const found = await kv.get(space.inner(key), options);
      return found === null ? null : space.outer(found);
    },
    put: async (key, value, options) => {
      const result = await kv.put(space.inner(key), value, options);
      return { ...result, prevKv: space.outerOrNull(result.prevKv) };
    },
    delete: async (key, options = {}) => {
      const result = await kv.delete(...space.selected(key, options));
      return { ...result, prevKvs: result.prevKvs.map((pair) => space.outer(pair)) };
    },
    txn: async (transaction, options) => {
      const result = await kv.txn(space.transaction(transaction), options);
      return { ...result, responses: result.responses.map((one) => space.response(one)) };
    },
    watch: (key, options = {}) => space.batches(kv.watch(...space.selected(key, options))),
    leaseGrant: (ttl, options) => kv.leaseGrant(ttl, options),
    leaseKeepAlive: (id, options) => kv.leaseKeepAlive(id, options),
    leaseRevoke: (id, options) => kv.leaseRevoke(id, options),
  };
}

/** Adds a prefix to the keys of requests and removes it from those of responses. */
export class Namespace {
  readonly #prefix: Bytes;

  constructor(prefix: BytesLike) {
    this.#prefix = toBytes(prefix);
  }

  /**
   * Adds the prefix. Throws KvError `empty-key` for an empty key, as a store does, because the
   * prefix itself is not a key of the namespace.
   */
  inner(key: BytesLike): Bytes {
    const bytes = toBytes(key);
    if (bytes.length === 0) throw new KvError("empty-key");
    return Buffer.concat([this.#prefix, bytes]);
  }

  /** Maps a key and its selector options to the prefixed range. */
  selected<T extends KeySelector>(key: BytesLike, options: T): [Bytes, Omit<T, "prefix">] {
    const { prefix: _prefix, ...rest } = options;
    return this.#interval(toInterval(key, options), rest as Omit<T, "prefix">);
  }

  transaction({ compare, success, failure = [] }: Transaction): TxnRequest {
    return {
      compare: compare.map((one) => this.request<Compare>(one)),
      success: success.map((one) => this.#operation(one)),
      failure: failure.map((one) => this.#operation(one)),
    };
  }

  response(response: ResponseOp): ResponseOp {
    switch (response.type) {
      case "range": {
        const kvs = response.result.kvs.map((pair) => this.outer(pair));
        return { ...response, result: { ...response.result, kvs } };
      }
      case "put":
        return { ...response, result: { prevKv: this.outerOrNull(response.result.prevKv) } };
      case "delete": {
        const prevKvs = response.result.prevKvs.map((pair) => this.outer(pair));
        return { ...response, result: { ...response.result, prevKvs } };
      }
      case "txn": {
        const responses = response.result.responses.map((one) => this.response(one));
        return { ...response, result: { ...response.result, responses } };
      }
    }
  }

  /** Prefixes a request for a key or range. */
  request<T extends { readonly key: Bytes; readonly rangeEnd?: Bytes }>(request: T): T {
    const [key, rest] = this.#interval(request, request);
    return { ...rest, key };
  }

  has(key: Bytes): boolean {
    return Buffer.compare(key.subarray(0, this.#prefix.length), this.#prefix) === 0;
  }

  batches(batches: AsyncIterable<WatchBatch>): AsyncIterable<WatchBatch> {
    const event = (one: WatchEvent): WatchEvent => {
      return { ...one, kv: this.outer(one.kv), prevKv: this.outerOrNull(one.prevKv) };
    };
    return {
      // Like the wrapped watch, this one starts when its iterator is created.
      [Symbol.asyncIterator]: () => {
        const iterator = batches[Symbol.asyncIterator]();
        return {
          next: async () => {
            const { value, done } = await iterator.next();
            if (done === true) return { value: undefined, done };
            return { value: { ...value, events: value.events.map(event) }, done: false };
          },
          return: async () => {
            await iterator.return?.();
            return { value: undefined, done: true };
          },
        };
      },
    };
  }

  outer(pair: KeyValuePair): KeyValuePair {
    return { ...pair, key: this.outerKey(pair.key) };
  }

  outerKey(key: Bytes): Bytes {
    return key.subarray(this.#prefix.length);
  }

  outerOrNull(pair: KeyValuePair | null): KeyValuePair | null {
    return pair === null ? null : this.outer(pair);
  }

  #operation(op: RequestOp): RequestOp {
    if (op.type === "txn") return { ...op, request: this.transaction(op.request) };
    return { ...op, request: this.request(op.request) } as RequestOp;
  }

  #interval<T>(
    { key, rangeEnd }: { readonly key: Bytes; readonly rangeEnd?: Bytes },
    rest: T,
  ): [Bytes, T] {
    if (rangeEnd === undefined || rangeEnd.length === 0) return [this.inner(key), rest];
    // One zero byte means no upper bound, which here is the end of the prefix.
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const end = isOpen ? prefixEnd(this.#prefix) : this.inner(rangeEnd);
    return [this.inner(key), { ...rest, rangeEnd: end }];
  }
}
