import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type * as pb from "#gen/limitspb/limits_pb.js";
import type { PrefixLimits } from "../api/types.js";

/** Converts limits to their protobuf message. */
export function wireLimits({
  bytes = 0,
  keys = 0,
  requestsPerSecond = 0,
  watches = 0,
}: PrefixLimits): MessageInitShape<typeof pb.PrefixLimitsSchema> {
  return {
    bytes: BigInt(bytes),
    keys: BigInt(keys),
    requestsPerSecond: BigInt(requestsPerSecond),
    watches: BigInt(watches),
  };
}

/** Converts a protobuf message to limits, omitting those that are 0. */
export function limitsOf(
  message: MessageShape<typeof pb.PrefixLimitsSchema> | undefined,
): PrefixLimits {
  return {
    ...some("bytes", message?.bytes),
    ...some("keys", message?.keys),
    ...some("requestsPerSecond", message?.requestsPerSecond),
    ...some("watches", message?.watches),
  };
}

function some<K extends string>(name: K, value = 0n): { [_ in K]?: number } {
  return value !== 0n ? ({ [name]: Number(value) } as { [_ in K]: number }) : {};
}
