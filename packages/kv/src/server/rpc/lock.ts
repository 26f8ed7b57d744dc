import { lockPb as pb } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import { unary, wireHeader } from "./messages.js";
import { enterQueue, type StoreFor } from "./queue-entry.js";
import type { RpcCall, RpcMethod } from "./rpc.js";

const NOTHING = new Uint8Array(0);

/** Returns the RPC methods of etcd's Lock service. They access keys as the caller. */
export function lockMethods(backend: Backend, storeFor: StoreFor): readonly RpcMethod[] {
  const header = (revision?: number) => wireHeader(backend.header(revision));
  return [
    unary(
      "/v3lockpb.Lock/Lock",
      pb.LockRequestSchema,
      pb.LockResponseSchema,
      async ({ name, lease }, call: RpcCall) => {
        const entry = { lease, value: NOTHING };
        const { key, revision } = await enterQueue(storeFor(call), name, entry, call.signal);
        return { header: header(revision), key: Uint8Array.from(key) };
      },
    ),
    unary(
      "/v3lockpb.Lock/Unlock",
      pb.UnlockRequestSchema,
      pb.UnlockResponseSchema,
      async ({ key }, call) => {
        const { revision } = await storeFor(call).delete(key);
        return { header: header(revision) };
      },
    ),
  ];
}
