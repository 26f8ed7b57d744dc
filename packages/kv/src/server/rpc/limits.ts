import { limitsOf, limitsPb as pb, wireLimits } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import type { LimitService } from "../services/limit-service.js";
import { unary, wireHeader } from "./messages.js";
import type { RpcMethod } from "./rpc.js";

/** Returns the RPC methods for prefix limits. */
export function limitMethods(backend: Backend, service: LimitService): readonly RpcMethod[] {
  return [
    unary("/limitspb.Limits/Set", pb.SetRequestSchema, pb.SetResponseSchema, async (q, caller) => {
      await service.set({ prefix: q.prefix, limits: limitsOf(q.limits) }, { caller });
      return { header: wireHeader(backend.header()) };
    }),
    unary(
      "/limitspb.Limits/List",
      pb.ListRequestSchema,
      pb.ListResponseSchema,
      async (_, caller) => {
        const usages = await service.list({ caller });
        return {
          header: wireHeader(backend.header()),
          usages: usages.map(({ prefix, limits, bytes, keys }) => ({
            prefix: Uint8Array.from(prefix),
            limits: wireLimits(limits),
            bytes: BigInt(bytes),
            keys: BigInt(keys),
          })),
        };
      },
    ),
  ];
}
