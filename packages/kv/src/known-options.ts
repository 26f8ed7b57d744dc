// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { MemberOptions } from "./member/types.js";
import type { TenantProxyOptions } from "./proxy/tenants/types.js";
import type { ProxyOptions } from "./proxy/types.js";
import type { RestoreSnapshotOptions } from "./restore/restore-snapshot.js";

export const MEMBER_OPTIONS: KnownOptions<MemberOptions> = {
  name: true,
  storage: true,
  listenClientUrls: true,
  advertiseClientUrls: true,
  listenMetricsUrls: true,
  listenPeerUrls: true,
  advertisePeerUrls: true,
  initialCluster: true,
  clusterToken: true,
  onOtherToken: true,
  initialClusterState: true,
  joinEndpoints: true,
  forceNewCluster: true,
  onForced: true,
  restore: true,
  onPeerRefused: true,
  onTaskOutcome: true,
  clientTls: true,
  peerTls: true,
  selfSignedYears: true,
  apiVersion: true,
  authTokens: true,
  bcryptCost: true,
  heartbeatMs: true,
  electionMs: true,
  maxElectionStretch: true,
  snapshotCount: true,
  snapshotBytes: true,
  leaseCheckpointMs: true,
  snapshotCatchUpEntries: true,
  keepRevisions: true,
  keepHistoryMs: true,
  historyBytesMax: true,
  corruptCheckMs: true,
  watchProgressMs: true,
  maxLearners: true,
  enableV2: true,
  learnersServe: true,
  autoPromoteLearners: true,
  strictReconfigCheck: true,
  maxTxnOps: true,
  maxRequestBytes: true,
  quotaBytes: true,
  memoryBytes: true,
  audit: true,
  authorizer: true,
  maxConcurrentStreams: true,
  clientKeepAlive: true,
  corsOrigins: true,
  hostWhitelist: true,
};

export const PROXY_OPTIONS: KnownOptions<ProxyOptions> = {
  endpoints: true,
  syncMembersMs: true,
  tls: true,
  listenUrl: true,
  metricsUrls: true,
  listenTls: true,
  selfSignedYears: true,
  namespace: true,
  advertiseClientUrl: true,
  resolver: true,
  onTaskOutcome: true,
  maxConcurrentStreams: true,
  clientKeepAlive: true,
  maxRequestBytes: true,
};

export const TENANT_PROXY_OPTIONS: KnownOptions<TenantProxyOptions> = {
  endpoints: true,
  tls: true,
  listenUrl: true,
  prefix: true,
  secret: true,
};

export const RESTORE_SNAPSHOT_OPTIONS: KnownOptions<RestoreSnapshotOptions> = {
  directory: true,
  logDirectory: true,
  from: true,
  skipHashCheck: true,
  bumpRevision: true,
  cluster: true,
  name: true,
  initialCluster: true,
  clusterToken: true,
  advertisePeerUrls: true,
};
