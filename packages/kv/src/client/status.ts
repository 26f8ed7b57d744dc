import type { StoreMemberInfo } from "../api/types.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import type { CallOptions } from "./key-value.js";
import { memberOf } from "./member-of.js";
import { type ProtobufCaller, rpcOf } from "./protobuf-caller.js";

/** The status reported by one server. */
export interface EndpointStatus {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly version: string;
  /** 0n if no leader is known. */
  readonly leader: bigint;
  readonly revision: number;
  readonly dbSize: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly learner: boolean;
  readonly errors: readonly string[];
}

/** The members of the cluster as one server knows them. */
export interface Membership {
  readonly clusterId: bigint;
  readonly members: readonly StoreMemberInfo[];
}

/** etcd's HashKV of one server. Consistent members have the same hash at the same revision. */
export interface EndpointHash {
  readonly hash: number;
  readonly compactRevision: number;
  /** Revision of the store when it answered. */
  readonly revision: number;
}

const MEMBER_LIST = rpcOf("etcdserverpb.Cluster")(
  "MemberList",
  pb.MemberListRequestSchema,
  pb.MemberListResponseSchema,
);
const rpc = rpcOf("etcdserverpb.Maintenance");
const STATUS = rpc("Status", pb.StatusRequestSchema, pb.StatusResponseSchema);
const HASH_KV = rpc("HashKV", pb.HashKVRequestSchema, pb.HashKVResponseSchema);

export async function fetchMembers(
  caller: ProtobufCaller,
  linearizable: boolean,
  options?: CallOptions,
): Promise<Membership> {
  const { header, members } = await caller.read(MEMBER_LIST, { linearizable }, options);
  return { clusterId: header?.clusterId ?? 0n, members: members.map(memberOf) };
}

export async function fetchStatus(
  caller: ProtobufCaller,
  endpoint: string,
  options?: CallOptions,
): Promise<EndpointStatus> {
  const status = await caller.at(endpoint, STATUS, {}, options);
  return {
    memberId: status.header?.memberId ?? 0n,
    clusterId: status.header?.clusterId ?? 0n,
    version: status.version,
    leader: status.leader,
    revision: Number(status.header?.revision ?? 0n),
    dbSize: Number(status.dbSize),
    raftTerm: Number(status.raftTerm),
    raftIndex: Number(status.raftIndex),
    raftAppliedIndex: Number(status.raftAppliedIndex),
    learner: status.isLearner,
    errors: status.errors,
  };
}

export async function fetchHash(
  caller: ProtobufCaller,
  endpoint: string,
  revision: number,
  options?: CallOptions,
): Promise<EndpointHash> {
  const asked = { revision: BigInt(revision) };
  const response = await caller.at(endpoint, HASH_KV, asked, options);
  return {
    hash: response.hash,
    compactRevision: Number(response.compactRevision),
    revision: Number(response.header?.revision ?? 0n),
  };
}
