import { hostname } from "node:os";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KeyValue } from "@flotilla/kv-client";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { unary } from "../server/rpc/messages.js";
import type { RpcMethod } from "../server/rpc/rpc.js";
import type { ProxyOptions } from "./types.js";

type WireMember = MessageInitShape<typeof pb.MemberSchema>;

/** Answers MemberList with the proxies, so that clients that sync endpoints keep using them. */
export function memberListMethod(
  options: ProxyOptions & { readonly advertiseClientUrl: string },
  kv: KeyValue,
): RpcMethod {
  const { advertiseClientUrl, resolver } = options;
  return unary(
    "/etcdserverpb.Cluster/MemberList",
    pb.MemberListRequestSchema,
    pb.MemberListResponseSchema,
    async () => {
      const own = { name: hostname(), clientURLs: [advertiseClientUrl] };
      if (resolver === undefined) return { members: [own] };
      const { kvs } = await kv.range(`${resolver.prefix}/`, { prefix: true });
      return { members: kvs.map(({ value }) => memberOf(Buffer.from(value).toString())) };
    },
  );
}

/** Parses an endpoint record in clientv3's naming format, as written by {@link recordOf}. */
function memberOf(record: string): WireMember {
  const { Addr: address, Metadata: metadata } = JSON.parse(record) as Record<string, unknown>;
  const about: unknown = typeof metadata === "string" ? JSON.parse(metadata) : metadata;
  const name = (about as { readonly name?: string } | null)?.name ?? "";
  return { name, clientURLs: [String(address)] };
}

/** Returns the endpoint record that a proxy registers. */
export function recordOf(address: string): string {
  return JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name: hostname() }) });
}
