// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { ClusterAdmin } from "./client/cluster-admin.js";
import type { ConnectOptions, KeyValueClient } from "./client/connect.js";
import type {
  CallOptions,
  KeySelector,
  KeyValue,
  LeaseGrantOptions,
  PutOptions,
  RangeOptions,
  WatchOptions,
} from "./client/key-value.js";
import type { RangeAllOptions } from "./client/range-all.js";
import type { RangeStreamOptions } from "./client/range-stream.js";
import type { SessionOptions } from "./recipes/session.js";
import type { remove } from "./recipes/transaction.js";
import type { WatchMapOptions } from "./recipes/watch-map.js";

export const CALL_OPTIONS: KnownOptions<CallOptions> = { signal: true };

export const PERMISSION_OPTIONS: KnownOptions<CallOptions & KeySelector> = {
  signal: true,
  prefix: true,
  rangeEnd: true,
};

export const MEMBER_LIST_OPTIONS: KnownOptions<Parameters<ClusterAdmin["list"]>[0]> = {
  signal: true,
  serializable: true,
};

export const MEMBER_ADD_OPTIONS: KnownOptions<Parameters<ClusterAdmin["add"]>[1]> = {
  signal: true,
  learner: true,
};

export const CONNECT_OPTIONS: KnownOptions<ConnectOptions> = {
  endpoints: true,
  timeoutMs: true,
  pingTimeoutMs: true,
  tls: true,
  auth: true,
  requireLeader: true,
};

export const RANGE_OPTIONS: KnownOptions<RangeOptions> = {
  signal: true,
  prefix: true,
  rangeEnd: true,
  limit: true,
  revision: true,
  sortOrder: true,
  sortTarget: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
};

export const RANGE_STREAM_OPTIONS: KnownOptions<RangeStreamOptions> = {
  rangeEnd: true,
  limit: true,
  revision: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
  signal: true,
  prefix: true,
};

export const PUT_OPTIONS: KnownOptions<PutOptions> = {
  lease: true,
  ignoreLease: true,
  prevKv: true,
  signal: true,
};

export const DELETE_OPTIONS: KnownOptions<Parameters<KeyValueClient["delete"]>[1]> = {
  signal: true,
  prefix: true,
  rangeEnd: true,
  prevKv: true,
};

export const WATCH_OPTIONS: KnownOptions<WatchOptions> = {
  startRevision: true,
  prevKv: true,
  progressNotify: true,
  filters: true,
  resume: true,
  signal: true,
  prefix: true,
  rangeEnd: true,
};

export const LEASE_GRANT_OPTIONS: KnownOptions<LeaseGrantOptions> = {
  id: true,
  exact: true,
  signal: true,
};

export const LEASE_KEEP_ALIVE_OPTIONS: KnownOptions<Parameters<KeyValue["leaseKeepAlive"]>[1]> = {
  signal: true,
  attemptMs: true,
  timeoutMs: true,
};

export const LEASE_TIME_TO_LIVE_OPTIONS: KnownOptions<
  Parameters<KeyValueClient["leaseTimeToLive"]>[1]
> = { signal: true, keys: true };

export const COMPACT_OPTIONS: KnownOptions<Parameters<KeyValueClient["compact"]>[1]> = {
  signal: true,
  physical: true,
};

export const RANGE_ALL_OPTIONS: KnownOptions<RangeAllOptions> = {
  pageKeys: true,
  rangeEnd: true,
  revision: true,
  serializable: true,
  keysOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
  signal: true,
  prefix: true,
};

export const SESSION_OPTIONS: KnownOptions<SessionOptions> = { ttl: true, signal: true };

export const WATCH_MAP_OPTIONS: KnownOptions<WatchMapOptions> = { onRetry: true, signal: true };

export const PUT_OPERATION_OPTIONS: KnownOptions<Omit<PutOptions, "signal">> = {
  lease: true,
  ignoreLease: true,
  prevKv: true,
};

export const RANGE_OPERATION_OPTIONS: KnownOptions<Omit<RangeOptions, "signal">> = {
  rangeEnd: true,
  limit: true,
  revision: true,
  sortOrder: true,
  sortTarget: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
  prefix: true,
};

export const REMOVE_OPERATION_OPTIONS: KnownOptions<Parameters<typeof remove>[1]> = {
  prefix: true,
  rangeEnd: true,
  prevKv: true,
};
