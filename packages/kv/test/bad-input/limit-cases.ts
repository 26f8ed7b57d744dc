import { Buffer } from "node:buffer";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { create, toBinary } from "@bufbuild/protobuf";
import { authPb as authpb, rpcPb as pb } from "@flotilla/kv-client/internal";
import { status } from "@grpc/grpc-js";

/** One call of the API, as bytes. */
export interface Call {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** The expected response to a call. */
export interface Ending {
  readonly code: status;
  /** A pattern where the words are the RPC library's. */
  readonly message: string | RegExp;
}

/** A request that is wrong, and etcd's answer to it. */
export interface LimitCase extends Ending {
  readonly name: string;
  readonly call: Call;
  /** Calls that must succeed before it. */
  readonly before?: readonly Call[];
  /** The response of Debian's etcd 3.4, if ours differs on purpose. */
  readonly etcd?: (Ending | { readonly ends: true }) & { readonly because: string };
}

const call = <S extends DescMessage>(
  path: string,
  schema: S,
  message: MessageInitShape<S>,
): Call => ({ path: `/etcdserverpb.${path}`, bytes: toBinary(schema, create(schema, message)) });

type Init<S extends DescMessage> = MessageInitShape<S>;
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text));
const key = bytes("k");
const value = bytes("v");
const range = (message: Init<typeof pb.RangeRequestSchema>): Call =>
  call("KV/Range", pb.RangeRequestSchema, message);
const put = (message: Init<typeof pb.PutRequestSchema>): Call =>
  call("KV/Put", pb.PutRequestSchema, message);
const txn = (message: Init<typeof pb.TxnRequestSchema>): Call =>
  call("KV/Txn", pb.TxnRequestSchema, message);
const remove = (message: Init<typeof pb.DeleteRangeRequestSchema>): Call =>
  call("KV/DeleteRange", pb.DeleteRangeRequestSchema, message);
const grant = (TTL: bigint, ID = 0n): Call =>
  call("Lease/LeaseGrant", pb.LeaseGrantRequestSchema, { TTL, ID });
const compact = (revision: bigint): Call =>
  call("KV/Compact", pb.CompactionRequestSchema, { revision });

type Op = Init<typeof pb.RequestOpSchema>;
const putOp = (at: string): Op => ({
  request: { case: "requestPut", value: { key: bytes(at), value } },
});
const deleteOp = (at: string, rangeEnd = ""): Op => ({
  request: { case: "requestDeleteRange", value: { key: bytes(at), rangeEnd: bytes(rangeEnd) } },
});
const txnOp = (success: Op[]): Op => ({ request: { case: "requestTxn", value: { success } } });
const puts = (count: number): Op[] => Array.from({ length: count }, (_, i) => putOp(`k${i}`));

const OK: Ending = { code: status.OK, message: /^(OK)?$/ };
const invalid = (message: string): Ending => ({
  code: status.INVALID_ARGUMENT,
  message: `etcdserver: ${message}`,
});
const outOfRange = (message: string): Ending => ({
  code: status.OUT_OF_RANGE,
  message: `etcdserver: ${message}`,
});
const precondition = (message: string): Ending => ({
  code: status.FAILED_PRECONDITION,
  message: `etcdserver: ${message}`,
});
const notFound = (message: string): Ending => ({
  code: status.NOT_FOUND,
  message: `etcdserver: ${message}`,
});

const EMPTY = invalid("key is not provided");
const TOO_LARGE = invalid("request is too large");
const DUPLICATE = invalid("duplicate key given in txn request");
const TOO_MANY = invalid("too many operations in txn request");
const NO_LEASE = notFound("requested lease not found");
const COMPACTED = outOfRange("mvcc: required revision has been compacted");
const FUTURE = outOfRange("mvcc: required revision is a future revision");
const BAD_TRANSFEREE = precondition("bad leader transferee");
const MIB = 1024 * 1024;

/** KV cases for a store without authentication. */
export const KV_CASES: readonly LimitCase[] = [
  { name: "a range of no key", call: range({}), ...EMPTY },
  { name: "a put of no key", call: put({ value }), ...EMPTY },
  { name: "a deletion of no key", call: remove({ rangeEnd: bytes("z") }), ...EMPTY },
  {
    name: "a condition on no key",
    call: txn({ compare: [{ targetUnion: { case: "version", value: 1n } }] }),
    ...EMPTY,
  },
  { name: "a put of no key in a transaction", call: txn({ success: [putOp("")] }), ...EMPTY },
  {
    name: "an operation that is none",
    call: txn({ success: [{}] }),
    ...invalid("key not found"),
  },
  {
    name: "a request of 1.6 MiB",
    call: put({ key, value: new Uint8Array(1.6 * MIB) }),
    ...TOO_LARGE,
  },
  {
    name: "a key of 1.6 MiB to delete",
    call: remove({ key: new Uint8Array(1.6 * MIB).fill(120) }),
    ...TOO_LARGE,
  },
  {
    name: "a request beyond what gRPC takes",
    call: put({ key, value: new Uint8Array(3 * MIB) }),
    code: status.RESOURCE_EXHAUSTED,
    message: /received message larger than max/i,
  },
  {
    name: "a value with ignore_value",
    call: put({ key, value, ignoreValue: true }),
    ...invalid("value is provided"),
  },
  {
    name: "a lease with ignore_lease",
    call: put({ key, lease: 1n, ignoreLease: true }),
    ...invalid("lease is provided"),
  },
  {
    name: "ignore_value of a key that is not there",
    call: put({ key: bytes("none"), ignoreValue: true }),
    ...invalid("key not found"),
  },
  {
    name: "a put with a lease that is not there",
    call: put({ key, value, lease: 404n }),
    ...NO_LEASE,
  },
  { name: "129 operations", call: txn({ success: puts(129) }), ...TOO_MANY },
  {
    name: "129 operations in the branch that will not run",
    call: txn({ failure: puts(129) }),
    ...TOO_MANY,
  },
  {
    name: "129 conditions",
    call: txn({ compare: Array.from({ length: 129 }, () => ({ key })) }),
    ...TOO_MANY,
  },
  {
    name: "nested operations beyond what the outer ones leave",
    call: txn({ success: [...puts(27), txnOp(puts(101))] }),
    ...TOO_MANY,
  },
  { name: "two puts of one key", call: txn({ success: [putOp("a"), putOp("a")] }), ...DUPLICATE },
  {
    name: "a put of what is deleted",
    call: txn({ success: [deleteOp("a", "c"), putOp("b")] }),
    ...DUPLICATE,
  },
  {
    name: "two puts of one key, one of them nested",
    call: txn({ failure: [putOp("a"), txnOp([putOp("a")])] }),
    ...DUPLICATE,
  },
  { name: "a range at a future revision", call: range({ key, revision: 1n << 40n }), ...FUTURE },
  {
    name: "a compaction at a future revision",
    call: compact(1n << 40n),
    ...FUTURE,
  },
  {
    name: "a range at a compacted revision",
    before: [put({ key, value }), put({ key, value }), compact(3n)],
    call: range({ key, revision: 2n }),
    ...COMPACTED,
  },
  { name: "a compaction of what is compacted", call: compact(3n), ...COMPACTED },
  {
    name: "an order that is none",
    call: range({ key, rangeEnd: bytes("z"), sortOrder: 9 as pb.RangeRequest_SortOrder }),
    ...invalid("invalid sort option"),
    etcd: { ...OK, because: "3.4 takes an unknown order for none; etcd since 3.6 refuses it" },
  },
  {
    name: "a sort target that is none",
    call: range({
      key,
      rangeEnd: bytes("z"),
      sortOrder: 1,
      sortTarget: 9 as pb.RangeRequest_SortTarget,
    }),
    ...invalid("invalid sort option"),
    etcd: { ends: true, because: "3.4 panics; etcd since 3.6 refuses it" },
  },
];

/** Lease cases. */
export const LEASE_CASES: readonly LimitCase[] = [
  {
    name: "a TTL of more than 9e9 s",
    call: grant(9_000_000_001n),
    ...outOfRange("too large lease TTL"),
  },
  { name: "the longest TTL", call: grant(9_000_000_000n), ...OK },
  { name: "a TTL of zero is the shortest", call: grant(0n), ...OK },
  { name: "a negative TTL is the shortest", call: grant(-5n), ...OK },
  {
    name: "an ID that exists",
    before: [grant(60n, 777n)],
    call: grant(60n, 777n),
    ...precondition("lease already exists"),
  },
  {
    name: "a revoke of a lease that is not there",
    call: call("Lease/LeaseRevoke", pb.LeaseRevokeRequestSchema, { ID: 404n }),
    ...NO_LEASE,
  },
  {
    name: "the time of a lease that is not there",
    call: call("Lease/LeaseTimeToLive", pb.LeaseTimeToLiveRequestSchema, { ID: 404n }),
    ...OK,
  },
];

/** Fills a store until it is refused. */
export const QUOTA_CASE: LimitCase = {
  name: "a put beyond the quota",
  call: put({ key, value: new Uint8Array(MIB) }),
  code: status.RESOURCE_EXHAUSTED,
  message: "etcdserver: mvcc: database space exceeded",
};

const member = (method: "MemberRemove" | "MemberPromote" | "MemberUpdate", ID: bigint): Call =>
  call(`Cluster/${method}`, pb.MemberUpdateRequestSchema, {
    ID,
    peerURLs: method === "MemberUpdate" ? ["http://127.0.0.1:9"] : [],
  });
const addMember = (peerURLs: string[], isLearner = false): Call =>
  call("Cluster/MemberAdd", pb.MemberAddRequestSchema, { peerURLs, isLearner });
const NO_MEMBER = notFound("member not found");
const BAD_URLS = invalid("given member URLs are invalid");
const LEARNER = "http://127.0.0.1:9";

/** Membership cases for a single-member cluster. */
export const MEMBER_CASES: readonly LimitCase[] = [
  { name: "a member that is not there, removed", call: member("MemberRemove", 404n), ...NO_MEMBER },
  { name: "a member that is not there, updated", call: member("MemberUpdate", 404n), ...NO_MEMBER },
  {
    name: "a member that is not there, promoted",
    call: member("MemberPromote", 404n),
    ...NO_MEMBER,
  },
  { name: "a member without URLs", call: addMember([]), ...BAD_URLS },
  { name: "a member with a URL that is none", call: addMember(["nonsense"]), ...BAD_URLS },
  {
    name: "URLs that a member has",
    before: [addMember([LEARNER], true)],
    call: addMember([LEARNER]),
    ...precondition("Peer URLs already exists"),
    etcd: {
      code: status.FAILED_PRECONDITION,
      message: /Peer URLs already exists|member ID already exist/,
      because: "etcd's IDs are hashes of the URLs and the second: within one they are the same",
    },
  },
  {
    name: "a second learner",
    call: addMember(["http://127.0.0.1:10"], true),
    ...precondition("too many learner members in cluster"),
  },
  {
    name: "leadership for who is no member",
    call: call("Maintenance/MoveLeader", pb.MoveLeaderRequestSchema, { targetID: 404n }),
    ...BAD_TRANSFEREE,
  },
];

const READWRITE = authpb.Permission_Type.READWRITE;
const addUser = (name: string, password: string): Call =>
  call("Auth/UserAdd", pb.AuthUserAddRequestSchema, { name, password });
const userRole = (method: "UserGrantRole" | "UserRevokeRole", user: string, role: string): Call =>
  // Both have the user in field 1 and the role in field 2.
  call(`Auth/${method}`, pb.AuthUserGrantRoleRequestSchema, { user, role });
const role = (method: "RoleAdd" | "RoleDelete", name: string): Call =>
  call(`Auth/${method}`, pb.AuthRoleAddRequestSchema, { name });
const enable = call("Auth/AuthEnable", pb.AuthEnableRequestSchema, {});
const deleteUser = (name: string): Call =>
  call("Auth/UserDelete", pb.AuthUserDeleteRequestSchema, { name });
export const login = (name: string, password: string): Call =>
  call("Auth/Authenticate", pb.AuthenticateRequestSchema, { name, password });
const grantPermission = (name: string, at: string): Call =>
  call("Auth/RoleGrantPermission", pb.AuthRoleGrantPermissionRequestSchema, {
    name,
    perm: { permType: READWRITE, key: bytes(at) },
  });
const NO_USER = precondition("user name not found");
const NO_ROLE = precondition("role name not found");
const WRONG = invalid("authentication failed, invalid user ID or password");

/** User and role cases, run before authentication is enabled. */
export const USER_CASES: readonly LimitCase[] = [
  {
    name: "a login while it is off",
    call: login("root", "x"),
    ...precondition("authentication is not enabled"),
  },
  { name: "auth on without root", call: enable, ...precondition("root user does not exist") },
  {
    name: "auth on without root's role",
    before: [addUser("root", "secret")],
    call: enable,
    ...precondition("root user does not have root role"),
  },
  { name: "a user without a name", call: addUser("", "x"), ...invalid("user name is empty") },
  {
    name: "a user that exists",
    call: addUser("root", "x"),
    ...precondition("user name already exists"),
  },
  { name: "a user that is not there, deleted", call: deleteUser("none"), ...NO_USER },
  {
    name: "the password of a user that is not there",
    call: call("Auth/UserChangePassword", pb.AuthUserChangePasswordRequestSchema, {
      name: "none",
      password: "x",
    }),
    ...NO_USER,
  },
  {
    name: "a user that is not there, asked for",
    call: call("Auth/UserGet", pb.AuthUserGetRequestSchema, { name: "none" }),
    ...NO_USER,
  },
  { name: "a role without a name", call: role("RoleAdd", ""), ...invalid("role name is empty") },
  {
    name: "a role that exists",
    before: [role("RoleAdd", "staff")],
    call: role("RoleAdd", "staff"),
    ...precondition("role name already exists"),
  },
  { name: "a role that is not there, deleted", call: role("RoleDelete", "none"), ...NO_ROLE },
  {
    name: "a role that is not there, asked for",
    call: call("Auth/RoleGet", pb.AuthRoleGetRequestSchema, { role: "none" }),
    ...NO_ROLE,
  },
  {
    name: "a role that is not there, granted",
    call: userRole("UserGrantRole", "root", "none"),
    ...NO_ROLE,
  },
  {
    name: "a role for a user that is not there",
    call: userRole("UserGrantRole", "none", "staff"),
    ...NO_USER,
  },
  {
    name: "a role that was not granted, revoked",
    call: userRole("UserRevokeRole", "root", "staff"),
    ...precondition("role is not granted to the user"),
  },
  {
    name: "a permission for a role that is not there",
    call: grantPermission("none", "a"),
    ...NO_ROLE,
  },
  {
    name: "a permission that is none",
    call: call("Auth/RoleGrantPermission", pb.AuthRoleGrantPermissionRequestSchema, {
      name: "staff",
    }),
    ...invalid("permission not given"),
    etcd: { ends: true, because: "3.4 panics; etcd since 3.5 refuses it" },
  },
  {
    name: "a permission that was not granted, revoked",
    call: call("Auth/RoleRevokePermission", pb.AuthRoleRevokePermissionRequestSchema, {
      role: "staff",
      key,
    }),
    ...precondition("permission is not granted to the role"),
  },
];

/** Switches authentication on: root, and ann who may everything about the one key "a". */
export const AUTH_SETUP: readonly Call[] = [
  addUser("root", "secret"),
  role("RoleAdd", "staff"),
  userRole("UserGrantRole", "root", "root"),
  grantPermission("staff", "a"),
  addUser("ann", "ann-secret"),
  userRole("UserGrantRole", "ann", "staff"),
  addUser("bob", "bob-secret"),
  enable,
];

/** A signed token carries the revision of users and roles: after a change it is told to log in anew. */
export function staleTokenCase(root: string, ann: string): LimitCase {
  return {
    name: "a signed token from before users and roles changed",
    before: [as(root, role("RoleAdd", "later"))],
    call: as(ann, put({ key: bytes("a"), value })),
    ...invalid("revision of auth store is old"),
  };
}

/** A signed token outlives its user. */
export function deletedUserCase(root: string, ann: string): LimitCase {
  return {
    name: "a lease with the signed token of a user who was deleted",
    before: [as(root, deleteUser("ann"))],
    call: as(ann, grant(60n)),
    ...DENIED,
    etcd: { ...OK, because: "etcd asks only for a token that holds, not for its user" },
  };
}

const as = (token: string, what: Call): Call => ({ ...what, metadata: { token } });
const DENIED: Ending = {
  code: status.PERMISSION_DENIED,
  message: "etcdserver: permission denied",
};
const BAD_TOKEN: Ending = {
  code: status.UNAUTHENTICATED,
  message: "etcdserver: invalid auth token",
};
const UNGUARDED = "3.4 asks nobody who they are before 3.4.42 (CVE-2026-33413)";
const PROTECTED = invalid("invalid auth management");
const NAMELESS = invalid("user name is empty");

const maintenance = (method: "Alarm" | "Status", action = 0): Call =>
  call(`Maintenance/${method}`, pb.AlarmRequestSchema, { action });
const moveLeader = call("Maintenance/MoveLeader", pb.MoveLeaderRequestSchema, { targetID: 404n });
const lease = (method: "Revoke" | "KeepAlive" | "TimeToLive"): Call =>
  call(`Lease/Lease${method}`, pb.LeaseRevokeRequestSchema, { ID: 404n });
const leases = call("Lease/LeaseLeases", pb.LeaseLeasesRequestSchema, {});
const DISARM = pb.AlarmRequest_AlarmAction.DEACTIVATE;

/** Authorization cases for requests that name no key, with authentication enabled. */
function guardedCases(ann: string): readonly LimitCase[] {
  const forUsers: readonly (readonly [string, Call, Ending])[] = [
    ["a lease", grant(60n), OK],
    ["a lease's end", lease("Revoke"), NO_LEASE],
    ["a keep-alive", lease("KeepAlive"), OK],
    ["the time of a lease", lease("TimeToLive"), OK],
    ["all leases", leases, OK],
    ["all alarms", maintenance("Alarm"), OK],
    ["a member's status", maintenance("Status"), OK],
  ];
  const forRoot: readonly (readonly [string, Call, Ending])[] = [
    ["a compaction", compact(1n << 40n), FUTURE],
    ["an alarm's end", maintenance("Alarm", DISARM), OK],
    ["another leader", moveLeader, BAD_TRANSFEREE],
  ];
  return [
    ...[...forUsers, ...forRoot].map(([name, asked, ending]) => ({
      name: `${name}, without a token`,
      call: asked,
      ...NAMELESS,
      etcd: { ...ending, because: UNGUARDED },
    })),
    ...forUsers.map(([name, asked, ending]) => ({
      name: `${name}, for a user`,
      call: as(ann, asked),
      ...ending,
    })),
    ...forRoot.map(([name, asked, ending]) => ({
      name: `${name}, for who is not root`,
      call: as(ann, asked),
      ...DENIED,
      etcd: { ...ending, because: UNGUARDED },
    })),
    {
      name: "the members, without a token, for etcdctl's --cluster",
      call: call("Cluster/MemberList", pb.MemberListRequestSchema, {}),
      ...OK,
    },
  ];
}

/** With authentication on; the tokens are root's, ann's and bob's. */
export function authCases(root: string, ann: string, bob: string): readonly LimitCase[] {
  const putA = put({ key: bytes("a"), value });
  return [
    { name: "a wrong password", call: login("ann", "wrong"), ...WRONG },
    { name: "a user that is not there, logging in", call: login("none", "x"), ...WRONG },
    { name: "a user without a name, logging in", call: login("", ""), ...WRONG },
    { name: "a put without a token", call: putA, ...NAMELESS },
    { name: "a range without a token", call: range({ key }), ...NAMELESS },
    { name: "a token that never was", call: as("nonsense.1", putA), ...BAD_TOKEN },
    { name: "a put beyond the permission", call: as(ann, put({ key, value })), ...DENIED },
    {
      name: "a range beyond the permission",
      call: as(ann, range({ key: bytes("a"), rangeEnd: bytes("b") })),
      ...DENIED,
    },
    { name: "a user without a role", call: as(bob, putA), ...DENIED },
    { name: "management by who is not root", call: as(ann, addUser("eve", "x")), ...DENIED },
    { name: "membership by who is not root", call: as(ann, addMember([LEARNER])), ...DENIED },
    ...guardedCases(ann),
    { name: "root, deleted", call: as(root, deleteUser("root")), ...PROTECTED },
    {
      name: "root's role, revoked",
      call: as(root, userRole("UserRevokeRole", "root", "root")),
      ...PROTECTED,
    },
    { name: "the root role, deleted", call: as(root, role("RoleDelete", "root")), ...PROTECTED },
    {
      name: "a simple token from before users and roles changed",
      before: [as(root, role("RoleAdd", "later"))],
      call: as(ann, putA),
      ...OK,
    },
    {
      name: "a user who was locked out, with a token",
      before: [as(root, deleteUser("ann"))],
      call: as(ann, putA),
      ...BAD_TOKEN,
    },
    { name: "a user who was locked out, logging in", call: login("ann", "ann-secret"), ...WRONG },
  ];
}
