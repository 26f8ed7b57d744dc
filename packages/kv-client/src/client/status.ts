import type { StoreMemberInfo } from "../api/types.js";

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
