import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { messageOf } from "@flotilla/internal";
import type { rpcPb as pb, ResponseHeader } from "@flotilla/kv-client/internal";
import { create, fromBinary, malformed, toBinary } from "@flotilla/kv-client/internal";
import type { RpcCall, RpcMethod } from "./rpc.js";

/** Helpers for methods that use generated protobuf code: all those not on a hot path. */

/** Decodes a message. Throws KvError if it is malformed. */
export function readMessage<S extends DescMessage>(schema: S, bytes: Uint8Array): MessageShape<S> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw malformed(messageOf(error));
  }
}

export function writeMessage<S extends DescMessage>(
  schema: S,
  message: MessageInitShape<S>,
): Uint8Array {
  return toBinary(schema, create(schema, message));
}

export function unary<Q extends DescMessage, A extends DescMessage>(
  path: string,
  request: Q,
  response: A,
  handle: (request: MessageShape<Q>, call: RpcCall) => Promise<MessageInitShape<A>>,
): RpcMethod {
  return {
    kind: "unary",
    path,
    handle: async (bytes, call) =>
      writeMessage(response, await handle(readMessage(request, bytes), call)),
  };
}

export const wireHeader = (
  header: ResponseHeader,
): MessageInitShape<typeof pb.ResponseHeaderSchema> => ({
  clusterId: header.clusterId,
  memberId: header.memberId,
  revision: BigInt(header.revision),
  raftTerm: BigInt(header.raftTerm),
});
