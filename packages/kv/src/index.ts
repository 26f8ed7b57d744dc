export type {
  AlarmType,
  Bytes,
  BytesLike,
  CallOptions,
  Compare,
  CompareResult,
  DeleteRangeRequest,
  DeleteRangeResult,
  KeySelector,
  KeyValue,
  KeyValuePair,
  KvErrorCode,
  LeaseGrantOptions,
  LeaseId,
  LimitChange,
  Permission,
  PermissionType,
  PrefixLimiter,
  PrefixLimits,
  PrefixUsage,
  PutOptions,
  PutRequest,
  PutResult,
  RaisedAlarm,
  RangeOptions,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  SortOrder,
  SortTarget,
  StatusName,
  StoreMemberInfo,
  Transaction,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchEvent,
  WatchOptions,
} from "@flotilla/kv-client";
export { jsonOf, KvError, keyOf, prefixEnd, putJson, textOf } from "@flotilla/kv-client";
export type * from "./access/types.js";
export type * from "./audit/types.js";
export type { MemberAdmin } from "./member/member-admin.js";
export { type ClusterOptions, type StoreCluster, startCluster } from "./member/start-cluster.js";
export { startMember, startStore } from "./member/start-member.js";
export type * from "./member/types.js";
export { startProxy } from "./proxy/start-proxy.js";
export { tenantPassword } from "./proxy/tenants/credentials.js";
export { startTenantProxy } from "./proxy/tenants/start-tenant-proxy.js";
export type * from "./proxy/tenants/types.js";
export type * from "./proxy/types.js";
export { type RestoreSnapshotOptions, restoreSnapshot } from "./restore/restore-snapshot.js";
export { etcdDatabase } from "./restore/seed-member.js";
export { snapshotStatus } from "./restore/snapshot-status.js";
export type * from "./restore/types.js";
