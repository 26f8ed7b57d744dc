export { KvError, type KvErrorCode, type StatusName } from "./api/errors.js";
export type {
  AlarmType,
  Bytes,
  Compare,
  CompareResult,
  DeleteRangeRequest,
  DeleteRangeResult,
  KeyValuePair,
  LeaseId,
  LimitChange,
  Permission,
  PermissionType,
  PrefixLimits,
  PrefixUsage,
  PutRequest,
  PutResult,
  RaisedAlarm,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  SortOrder,
  SortTarget,
  StoreMemberInfo,
  TxnRequest,
  TxnResult,
  WatchEvent,
} from "./api/types.js";
export type { AuthAdmin, PasswordOrHash } from "./client/auth-admin.js";
export type { ClusterAdmin } from "./client/cluster-admin.js";
export { type ConnectOptions, connect, KeyValueClient, type LeaseLife } from "./client/connect.js";
export type { ConnectionTls } from "./client/connection-tls.js";
export type * from "./client/key-value.js";
export { prefixEnd } from "./client/keys.js";
export type { Credentials } from "./client/login.js";
export type { Alarm, MaintenanceAdmin } from "./client/maintenance-admin.js";
export { withPrefix } from "./client/namespace.js";
export type { PrefixLimiter } from "./client/prefix-limiter.js";
export { type RangeAllOptions, rangeAll } from "./client/range-all.js";
export type { RangePart, RangeStreamOptions } from "./client/range-stream.js";
export type { SavedSnapshot } from "./client/snapshot-file.js";
export type { EndpointHash, EndpointStatus, Membership } from "./client/status.js";
export { jsonOf, keyOf, putJson, textOf } from "./client/values.js";
