/** gRPC's status codes by name, as etcd uses them. */
export type StatusName =
  | "InvalidArgument"
  | "NotFound"
  | "OutOfRange"
  | "ResourceExhausted"
  | "FailedPrecondition"
  | "Unavailable"
  | "Unauthenticated"
  | "PermissionDenied"
  | "Unimplemented"
  | "Cancelled"
  | "DeadlineExceeded"
  | "DataLoss"
  | "Unknown"
  | "Internal";

/**
 * etcd's errors. Clients match on the messages, so they are exactly those of
 * `api/v3rpc/rpctypes/error.go`.
 */
export const KV_ERRORS = {
  "empty-key": ["InvalidArgument", "etcdserver: key is not provided"],
  "key-not-found": ["InvalidArgument", "etcdserver: key not found"],
  "value-provided": ["InvalidArgument", "etcdserver: value is provided"],
  "lease-provided": ["InvalidArgument", "etcdserver: lease is provided"],
  "too-many-ops": ["InvalidArgument", "etcdserver: too many operations in txn request"],
  "duplicate-key": ["InvalidArgument", "etcdserver: duplicate key given in txn request"],
  "request-too-large": ["InvalidArgument", "etcdserver: request is too large"],
  "invalid-sort-option": ["InvalidArgument", "etcdserver: invalid sort option"],
  /** Tells clients to fall back to a unary Range call. */
  "unsupported-sort": ["Unimplemented", "RangeStream does not support custom sort orders"],
  compacted: ["OutOfRange", "etcdserver: mvcc: required revision has been compacted"],
  "future-revision": ["OutOfRange", "etcdserver: mvcc: required revision is a future revision"],
  "lease-ttl-too-large": ["OutOfRange", "etcdserver: too large lease TTL"],
  "no-space": ["ResourceExhausted", "etcdserver: mvcc: database space exceeded"],
  "prefix-quota": ["ResourceExhausted", "etcdserver: quota of the key's prefix exceeded"],
  "too-many-limits": ["ResourceExhausted", "etcdserver: too many prefixes with limits"],
  "too-many-requests": ["ResourceExhausted", "etcdserver: too many requests"],
  "lease-not-found": ["NotFound", "etcdserver: requested lease not found"],
  "member-not-found": ["NotFound", "etcdserver: member not found"],
  "lease-exists": ["FailedPrecondition", "etcdserver: lease already exists"],
  "no-leader": ["Unavailable", "etcdserver: no leader"],
  "not-leader": ["FailedPrecondition", "etcdserver: not leader"],
  "leader-changed": ["Unavailable", "etcdserver: leader changed"],
  timeout: ["Unavailable", "etcdserver: request timed out"],
  "timeout-leader-failure": [
    "Unavailable",
    "etcdserver: request timed out, possibly due to previous leader failure",
  ],
  stopped: ["Unavailable", "etcdserver: server stopped"],
  "learner-not-supported": ["Unavailable", "etcdserver: rpc not supported for learner"],
  "learner-not-ready": [
    "FailedPrecondition",
    "etcdserver: can only promote a learner member which is in sync with leader",
  ],
  "not-enough-started": [
    "FailedPrecondition",
    "etcdserver: re-configuration failed due to not enough started members",
  ],
  "member-not-learner": ["FailedPrecondition", "etcdserver: can only promote a learner member"],
  "too-many-learners": ["FailedPrecondition", "etcdserver: too many learner members in cluster"],
  "member-exists": ["FailedPrecondition", "etcdserver: member ID already exist"],
  "peer-url-exists": ["FailedPrecondition", "etcdserver: Peer URLs already exists"],
  "bad-member-urls": ["InvalidArgument", "etcdserver: given member URLs are invalid"],
  "bad-leader-transferee": ["FailedPrecondition", "etcdserver: bad leader transferee"],
  "bad-downgrade-format": ["InvalidArgument", "etcdserver: wrong downgrade target version format"],
  "bad-downgrade-target": ["InvalidArgument", "etcdserver: invalid downgrade target version"],
  "no-downgrade": ["FailedPrecondition", "etcdserver: no inflight downgrade job"],
  "unhealthy-cluster": ["Unavailable", "etcdserver: unhealthy cluster"],
  "not-capable": ["Unavailable", "etcdserver: not capable"],
  corrupt: ["DataLoss", "etcdserver: corrupt cluster"],
  /** Returned by the gRPC health service, with the same text as in grpc-go. */
  "unknown-service": ["NotFound", "unknown service"],
  "session-expired": ["Unknown", "mutex: session is expired"],
  "not-elected": ["Unknown", "election: not leader"],
  "no-elected": ["Unknown", "election: no leader"],
  "leader-key-missing": ["Unknown", '"leader" field must be provided'],
  /** Returned by the JSON gateway, `jsonOf` and `putJson`. The message describes the problem. */
  "bad-json": ["InvalidArgument", "invalid JSON"],
  "root-user-missing": ["FailedPrecondition", "etcdserver: root user does not exist"],
  "root-role-missing": ["FailedPrecondition", "etcdserver: root user does not have root role"],
  "user-exists": ["FailedPrecondition", "etcdserver: user name already exists"],
  "user-empty": ["InvalidArgument", "etcdserver: user name is empty"],
  "user-not-found": ["FailedPrecondition", "etcdserver: user name not found"],
  "role-exists": ["FailedPrecondition", "etcdserver: role name already exists"],
  "role-empty": ["InvalidArgument", "etcdserver: role name is empty"],
  "role-not-found": ["FailedPrecondition", "etcdserver: role name not found"],
  "auth-failed": [
    "InvalidArgument",
    "etcdserver: authentication failed, invalid user ID or password",
  ],
  "no-password-user": [
    "Unknown",
    "auth: authentication failed, password was given for no password user",
  ],
  "permission-not-given": ["InvalidArgument", "etcdserver: permission not given"],
  "permission-denied": ["PermissionDenied", "etcdserver: permission denied"],
  "role-not-granted": ["FailedPrecondition", "etcdserver: role is not granted to the user"],
  "permission-not-granted": [
    "FailedPrecondition",
    "etcdserver: permission is not granted to the role",
  ],
  "auth-not-enabled": ["FailedPrecondition", "etcdserver: authentication is not enabled"],
  "invalid-auth-token": ["Unauthenticated", "etcdserver: invalid auth token"],
  "invalid-auth-management": ["InvalidArgument", "etcdserver: invalid auth management"],
  "auth-old-revision": ["InvalidArgument", "etcdserver: revision of auth store is old"],
  "bad-password-hash": [
    "InvalidArgument",
    "etcdserver: the hashed password is not a bcrypt hash with a cost from 4 to 16",
  ],
  /** The same text as in Go's bcrypt. */
  "password-too-long": ["InvalidArgument", "bcrypt: password length exceeds 72 bytes"],
} as const;

/** The codes of a {@link KvError}: etcd's errors, and five more. */
export type KvErrorCode =
  | keyof typeof KV_ERRORS
  /** A server is unreachable, or an address cannot be used. The message gives the cause. */
  | "unavailable"
  | "cancelled"
  | "internal"
  /** An option is invalid. The message names it. */
  | "invalid-options"
  /** A data directory or peer belongs to another cluster or member. */
  | "wrong-cluster";

const OTHER_STATUS = {
  unavailable: "Unavailable",
  cancelled: "Cancelled",
  internal: "Internal",
  "invalid-options": "InvalidArgument",
  "wrong-cluster": "FailedPrecondition",
} as const satisfies Record<Exclude<KvErrorCode, keyof typeof KV_ERRORS>, StatusName>;

const BRAND = Symbol.for("@flotilla/kv.KvError");

/**
 * The error class of `@flotilla/kv` and its client. `code` identifies the error, `status` is its gRPC status, and
 * `message` is etcd's text where etcd has one.
 *
 * @example
 * ```ts
 * if (KvError.is(error) && error.code === "compacted") relist();
 * ```
 */
export class KvError extends Error {
  /** Identifies the error. */
  readonly code: KvErrorCode;
  /** The corresponding gRPC status. */
  readonly status: StatusName;
  /** For `compacted`: the oldest available revision, if the store reported it. */
  readonly compactRevision: number | undefined;

  constructor(
    code: KvErrorCode,
    message?: string,
    options?: ErrorOptions & { readonly compactRevision?: number },
  ) {
    const known = code in KV_ERRORS ? KV_ERRORS[code as keyof typeof KV_ERRORS] : undefined;
    super(message ?? known?.[1] ?? code, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "KvError";
    this.code = code;
    this.compactRevision = options?.compactRevision;
    this.status = known?.[0] ?? OTHER_STATUS[code as keyof typeof OTHER_STATUS];
  }

  /** True for a KvError of any copy of this package. */
  static is(error: unknown): error is KvError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
