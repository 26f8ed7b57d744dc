// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { Config } from "./core/config.js";
import type { InspectOptions } from "./node/inspect/types.js";
import type {
  MembershipOptions,
  ProposeOptions,
  RaftGroupOptions,
  WaitOptions,
} from "./node/options.js";
import type { ForceNewClusterOptions } from "./node/recovery/force-new-cluster.js";
import type { SeedFolderOptions } from "./node/recovery/seed-folder.js";
import type { GrpcTransportOptions } from "./node/transport/grpc-transport.js";
import type { MemberOptions } from "./node/types.js";
import type { WalOptions } from "./node/wal/types.js";

export const CONFIG: KnownOptions<Config> = {
  id: true,
  electionTick: true,
  heartbeatTick: true,
  storage: true,
  applied: true,
  asyncStorageWrites: true,
  maxSizePerMsg: true,
  maxCommittedSizePerReady: true,
  maxUncommittedSize: true,
  maxInflightMsgs: true,
  maxInflightBytes: true,
  checkQuorum: true,
  preVote: true,
  readOnly: true,
  disableProposalForwarding: true,
  disableConfChangeValidation: true,
  stepDownOnRemoval: true,
  priority: true,
  random: true,
};

export const RAFT_GROUP_OPTIONS: KnownOptions<RaftGroupOptions<unknown, unknown>> = {
  id: true,
  clusterId: true,
  members: true,
  join: true,
  storage: true,
  transport: true,
  stateMachine: true,
  codec: true,
  tickMs: true,
  electionTicks: true,
  maxElectionStretch: true,
  heartbeatTicks: true,
  priority: true,
  snapshotEntries: true,
  keepEntries: true,
  logMemoryBytes: true,
  maxUncommittedBytes: true,
  snapshotBytes: true,
  maxCommandBytes: true,
  maxPendingProposals: true,
  maxPendingBytes: true,
  requestTimeoutMs: true,
  metrics: true,
  clock: true,
  random: true,
};

export const PROPOSE_OPTIONS: KnownOptions<ProposeOptions> = {
  signal: true,
  onlyAsLeader: true,
  term: true,
};

export const WAIT_OPTIONS: KnownOptions<WaitOptions> = { signal: true };

export const MEMBER_OPTIONS: KnownOptions<Omit<MemberOptions, "learner">> = {
  id: true,
  address: true,
  context: true,
};

export const MEMBERSHIP_OPTIONS: KnownOptions<MembershipOptions> = { asOf: true, signal: true };

export const INSPECT_OPTIONS: KnownOptions<InspectOptions> = { disk: true };

export const FORCE_NEW_CLUSTER_OPTIONS: KnownOptions<ForceNewClusterOptions> = {
  directory: true,
  clusterId: true,
  id: true,
  newClusterId: true,
  disk: true,
  segmentBytes: true,
};

export const SEED_FOLDER_OPTIONS: KnownOptions<SeedFolderOptions> = {
  directory: true,
  clusterId: true,
  id: true,
  members: true,
  state: true,
  disk: true,
  segmentBytes: true,
};

export const GRPC_TRANSPORT_OPTIONS: KnownOptions<GrpcTransportOptions> = {
  clusterId: true,
  id: true,
  listen: true,
  group: true,
  tls: true,
  keepaliveMs: true,
  maxMessageBytes: true,
  onRefused: true,
  metrics: true,
};

export const WAL_OPTIONS: KnownOptions<WalOptions> = {
  disk: true,
  directory: true,
  segmentBytes: true,
  maxBatchBytes: true,
  diskFullRetryMs: true,
  after: true,
  leaveEntries: true,
  onDiskFull: true,
  clusterId: true,
  id: true,
};
