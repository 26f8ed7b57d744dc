import {
  encode,
  Reader,
  readLeaseGrantRequest,
  readLeaseId,
  readTimeToLiveRequest,
  rpcPb,
  writeHeaderOnly,
  writeLeasesResponse,
  writeLeaseTtlResponse,
  writeTimeToLiveResponse,
} from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import type { LeaseService } from "../services/lease-service.js";
import { readMessage } from "./messages.js";
import type { RpcMethod } from "./rpc.js";

/** Returns the RPC methods of etcd's Lease service, except the keep-alive stream. */
export function leaseMethods(backend: Backend, lease: LeaseService): readonly RpcMethod[] {
  return [
    {
      kind: "unary",
      path: "/etcdserverpb.Lease/LeaseGrant",
      handle: async (bytes, caller) => {
        const request = readLeaseGrantRequest(new Reader(bytes));
        const { id, ttl, revision } = await lease.grant(request, { caller });
        return encode(writeLeaseTtlResponse, { header: backend.header(revision), id, ttl });
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.Lease/LeaseRevoke",
      handle: async (bytes, caller) => {
        const { revision } = await lease.revoke(readLeaseId(new Reader(bytes)), { caller });
        return encode(writeHeaderOnly, backend.header(revision));
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.Lease/LeaseTimeToLive",
      handle: async (bytes, caller) => {
        const { id, keys } = readTimeToLiveRequest(new Reader(bytes));
        const life = await lease.timeToLive(id, keys, { caller });
        return encode(writeTimeToLiveResponse, { header: backend.header(), ...life });
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.Lease/LeaseLeases",
      handle: async (bytes, caller) => {
        readMessage(rpcPb.LeaseLeasesRequestSchema, bytes);
        return encode(writeLeasesResponse, backend.header(), await lease.leases({ caller }));
      },
    },
  ];
}
