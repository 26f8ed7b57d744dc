/**
 * A key or value.
 *
 * The types in this module are etcd v3's requests and responses (`rpc.proto`, `kv.proto`) as plain
 * values, independent of any RPC library. Revisions, versions and counts are numbers. Lease IDs are
 * bigints, because etcd uses 63 bits.
 */

export type Bytes = Uint8Array;
/** 0n means no lease. */
export type LeaseId = bigint;

/** A key and its value at one revision (`mvccpb.KeyValue`). */
export interface KeyValuePair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  /** Puts since creation; 1 for a new key. */
  readonly version: number;
  readonly lease: LeaseId;
}

/** Identifies the responding member and its revision (`etcdserverpb.ResponseHeader`). */
export interface ResponseHeader {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: number;
  readonly raftTerm: number;
}

/** The field to sort by. `create` and `mod` are the revisions of creation and last change. */
export type SortTarget = "key" | "version" | "create" | "mod" | "value";
/** `none` returns keys in key order. */
export type SortOrder = "none" | "ascend" | "descend";

/**
 * Selects the half-open range [key, rangeEnd). If `rangeEnd` is undefined or empty, it selects one
 * key. If `rangeEnd` is one zero byte, it selects all keys ≥ key.
 */
export interface RangeRequest {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes;
  /** 0: no limit. */
  readonly limit?: number;
  /** 0 or less: the newest. */
  readonly revision?: number;
  readonly sortOrder?: SortOrder;
  readonly sortTarget?: SortTarget;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

/** The result of a {@link RangeRequest}. */
export interface RangeResult {
  readonly kvs: readonly KeyValuePair[];
  readonly more: boolean;
  /** Number of keys in the range, ignoring the limit and the revision filters. */
  readonly count: number;
}

/**
 * Writes one key. `ignoreValue` and `ignoreLease` keep the current value or lease, and fail with
 * `key-not-found` if the key does not exist. `prevKv` returns the previous pair.
 */
export interface PutRequest {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly lease?: LeaseId;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

/** `prevKv` is null unless it was requested and the key existed. */
export interface PutResult {
  readonly prevKv: KeyValuePair | null;
}

/** Deletes the keys selected as in a {@link RangeRequest}. An empty range is not an error. */
export interface DeleteRangeRequest {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes;
  readonly prevKv?: boolean;
}

/** The number of deleted keys and, with `prevKv`, their previous pairs. */
export interface DeleteRangeResult {
  readonly deleted: number;
  readonly prevKvs: readonly KeyValuePair[];
}

/** The operator of a {@link Compare}, with the stored value on the left. */
export type CompareResult = "equal" | "greater" | "less" | "not-equal";

/** One condition of a transaction; with `rangeEnd` it must hold for every key of the interval. */
export type Compare = {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes;
  readonly result: CompareResult;
} & (
  | { readonly target: "version" | "create" | "mod"; readonly revision: number }
  | { readonly target: "value"; readonly value: Bytes }
  | { readonly target: "lease"; readonly lease: LeaseId }
);

/** One operation of a transaction. */
export type RequestOp =
  | { readonly type: "range"; readonly request: RangeRequest }
  | { readonly type: "put"; readonly request: PutRequest }
  | { readonly type: "delete"; readonly request: DeleteRangeRequest }
  | { readonly type: "txn"; readonly request: TxnRequest };

/**
 * Atomically runs `success` if every comparison is true, and otherwise `failure`. Both branches are
 * validated first: no key may be put twice, and `MemberOptions.maxTxnOps` limits their size.
 */
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

/** The result of the {@link RequestOp} of the same type. */
export type ResponseOp =
  | { readonly type: "range"; readonly result: RangeResult }
  | { readonly type: "put"; readonly result: PutResult }
  | { readonly type: "delete"; readonly result: DeleteRangeResult }
  | { readonly type: "txn"; readonly result: TxnResult };

/** The branch that ran, and the results of its operations in order. */
export interface TxnResult {
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

/** A change of one key. A delete's `kv` holds only the key and the revision of the delete (`modRevision`). */
export interface WatchEvent {
  readonly type: "put" | "delete";
  readonly kv: KeyValuePair;
  readonly prevKv: KeyValuePair | null;
}

/** Whether a {@link Permission} allows reads (ranges and watches), writes, or both. */
export type PermissionType = "read" | "write" | "readwrite";

/** A role's access to a key range. */
export interface Permission {
  readonly type: PermissionType;
  readonly key: Bytes;
  /** As in {@link RangeRequest}. Empty selects a single key. */
  readonly rangeEnd: Bytes;
}

/** A change to users, roles or whether authentication is enabled. Passwords are already hashed. */
export type AuthAction =
  | { readonly action: "enable" }
  | { readonly action: "disable" }
  | { readonly action: "authenticate"; readonly user: string; readonly token: string }
  | {
      readonly action: "user-add";
      readonly user: string;
      /** If empty, the user can authenticate only with a certificate. */
      readonly passwordHash: string;
    }
  | { readonly action: "user-delete"; readonly user: string }
  | { readonly action: "user-password"; readonly user: string; readonly passwordHash: string }
  | { readonly action: "user-grant"; readonly user: string; readonly role: string }
  | { readonly action: "user-revoke"; readonly user: string; readonly role: string }
  | { readonly action: "role-add"; readonly role: string }
  | { readonly action: "role-delete"; readonly role: string }
  | { readonly action: "role-grant"; readonly role: string; readonly permission: Permission }
  | {
      readonly action: "role-revoke";
      readonly role: string;
      readonly key: Bytes;
      readonly rangeEnd: Bytes;
    };

/**
 * `no-space`: a quota or disk is full, and writes that grow the store are rejected. `corrupt`: the
 * members' data differs, and all writes are rejected.
 */
export type AlarmType = "no-space" | "corrupt";

/** An alarm that a member has raised. */
export interface RaisedAlarm {
  readonly member: bigint;
  readonly type: AlarmType;
}

/** A change of the alarms. */
export interface AlarmAction {
  readonly action: "activate" | "deactivate";
  readonly member: bigint;
  readonly alarm: AlarmType;
}

/** Limits for the keys under a prefix, as integers. An absent or zero value means no limit. */
export interface PrefixLimits {
  /** Total size of the current keys and values. History counts only towards the store's quota. */
  readonly bytes?: number;
  readonly keys?: number;
  /** Rate of ranges, writes and new watches that involve only these keys, counted per member. */
  readonly requestsPerSecond?: number;
  /** Maximum number of open watches, counted per member. */
  readonly watches?: number;
}

/** Replaces a prefix's limits. If no limit is set, they are removed. */
export interface LimitChange {
  readonly prefix: Bytes;
  readonly limits: PrefixLimits;
}

/** A limited prefix with its current usage. */
export interface PrefixUsage extends LimitChange {
  readonly bytes: number;
  readonly keys: number;
}

/** A member of the cluster; its `name` is empty until it has started once. */
export interface StoreMemberInfo {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
}

/** The identity under which a command was proposed. */
export interface Author {
  /** Empty for an unauthenticated client. */
  readonly user: string;
  /** The auth revision at which the user was authenticated. An outdated one is rejected. */
  readonly revision: number;
  /** True for the embedding process, which has full access. */
  readonly trusted: boolean;
}

/** The write operations that travel through consensus. */
export type Command =
  | { readonly type: "authored"; readonly author: Author; readonly command: PlainCommand }
  | PlainCommand;

/** A command without its author. */
export type PlainCommand =
  | { readonly type: "auth"; readonly change: AuthAction }
  | { readonly type: "alarm"; readonly change: AlarmAction }
  | { readonly type: "limit"; readonly change: LimitChange }
  | { readonly type: "put"; readonly request: PutRequest }
  | { readonly type: "delete"; readonly request: DeleteRangeRequest }
  | { readonly type: "txn"; readonly request: TxnRequest }
  | { readonly type: "compact"; readonly revision: number; readonly physical: boolean }
  | { readonly type: "lease-grant"; readonly id: LeaseId; readonly ttl: number }
  /** `term` is set when a leader's expiry proposes it: applied only if the entry's term equals it. */
  | { readonly type: "lease-revoke"; readonly id: LeaseId; readonly term?: number }
  | ({ readonly type: "lease-checkpoint" } & LeaseCheckpoint);

/** Remaining lease TTLs as measured by the leader of `term`, for use by later leaders. */
export interface LeaseCheckpoint {
  readonly term: number;
  /** TTLs are in seconds. 0 clears the checkpoint and restores the full TTL. */
  readonly leases: readonly { readonly id: LeaseId; readonly remaining: number }[];
}

/** The result of the {@link Command} of the same type, or the error that prevented any change. */
export type CommandResult =
  | {
      readonly type: "alarm";
      readonly revision: number;
      /** The alarms that the command changed. */
      readonly alarms: readonly RaisedAlarm[];
    }
  | {
      readonly type: "auth";
      readonly revision: number;
      /** For `authenticate`: the final token, including its log index. */
      readonly token: string;
    }
  | { readonly type: "put"; readonly revision: number; readonly result: PutResult }
  | { readonly type: "delete"; readonly revision: number; readonly result: DeleteRangeResult }
  | { readonly type: "txn"; readonly revision: number; readonly result: TxnResult }
  | { readonly type: "compact"; readonly revision: number }
  | {
      readonly type: "lease-grant";
      readonly revision: number;
      readonly id: LeaseId;
      readonly ttl: number;
    }
  | { readonly type: "limit"; readonly revision: number }
  | { readonly type: "lease-revoke"; readonly revision: number }
  | { readonly type: "lease-checkpoint"; readonly revision: number }
  | { readonly type: "error"; readonly error: import("./errors.js").KvError };
