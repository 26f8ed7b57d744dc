import type { PrefixLimits, PrefixUsage } from "../api/types.js";
import * as pb from "../gen/limitspb/limits_pb.js";
import { checkLimits } from "../limits/check-limits.js";
import { limitsOf, wireLimits } from "../limits/limits-message.js";
import type { Caller } from "./caller.js";
import type { BytesLike, CallOptions } from "./key-value.js";
import { toBytes } from "./keys.js";
import { ProtobufCaller, rpcOf } from "./protobuf-caller.js";

const rpc = rpcOf("limitspb.Limits");
const SET = rpc("Set", pb.SetRequestSchema, pb.SetResponseSchema);
const LIST = rpc("List", pb.ListRequestSchema, pb.ListResponseSchema);

/**
 * Limits the keys under a prefix, so that one tenant cannot fill the store. A request over a limit
 * fails with status `ResourceExhausted`. The code is `prefix-quota` for bytes and keys, which are
 * replicated, and `too-many-requests` for requests and watches, which each member counts
 * separately.
 *
 * etcd does not support this extension. With authentication enabled, only root may use it.
 *
 * @example
 * ```ts
 * await kv.limits.set("tenants/a/", { bytes: 64 * 2 ** 20, keys: 10_000, requestsPerSecond: 500 });
 * ```
 */
export interface PrefixLimiter {
  /**
   * Replaces a prefix's limits. A limit below the current usage only prevents growth. Rejects with
   * KvError `invalid-options` unless each limit is a non-negative integer.
   */
  set(prefix: BytesLike, limits: PrefixLimits, options?: CallOptions): Promise<void>;
  remove(prefix: BytesLike, options?: CallOptions): Promise<void>;
  /** Lists the limited prefixes in order, with their current usage. */
  list(options?: CallOptions): Promise<readonly PrefixUsage[]>;
}

/** The network implementation. Use {@link KeyValueClient.limits}. */
export class RemoteLimiter implements PrefixLimiter {
  readonly #caller: ProtobufCaller;

  constructor(caller: Caller) {
    this.#caller = new ProtobufCaller(caller);
  }

  async set(prefix: BytesLike, limits: PrefixLimits, options?: CallOptions): Promise<void> {
    checkLimits(limits);
    const request = { prefix: toBytes(prefix), limits: wireLimits(limits) };
    await this.#caller.write(SET, request, options);
  }

  async remove(prefix: BytesLike, options?: CallOptions): Promise<void> {
    await this.set(prefix, {}, options);
  }

  async list(options?: CallOptions): Promise<readonly PrefixUsage[]> {
    const { usages } = await this.#caller.read(LIST, {}, options);
    return usages.map(({ prefix, limits, bytes, keys }) => ({
      prefix,
      limits: limitsOf(limits),
      bytes: Number(bytes),
      keys: Number(keys),
    }));
  }
}
