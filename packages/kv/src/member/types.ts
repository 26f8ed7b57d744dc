import type { KeyValue, PrefixLimiter, RaisedAlarm, StoreMemberInfo } from "@flotilla/kv-client";
import type { Authorizer } from "../access/types.js";
import type { AuditOptions } from "../audit/types.js";
import type { JwtOptions } from "../auth/jwt.js";
import type { RestoreOptions } from "../restore/types.js";
import type { ClientTls, PeerTls } from "../tls/types.js";
import type { MemberAdmin } from "./member-admin.js";

/**
 * Options of {@link startMember}. Addresses default to free loopback ports.
 *
 * As in etcd, `advertisePeerUrls` and the bootstrap options (`initialCluster`,
 * `initialClusterState`, `clusterToken`, `joinEndpoints`) apply only at the first start. After
 * that, the data directory determines the member's identity. Change peer URLs with `etcdctl member
 * update`.
 */
export interface MemberOptions {
  /** etcd's `--name`; "default" by default. */
  readonly name?: string;
  /** A directory used only by this member, or "memory" (the default), which persists nothing. */
  readonly storage?: { readonly directory: string } | "memory";
  /** `http(s)://host:port` or `unix(s)://path` URLs; port 0 picks a free one. */
  readonly listenClientUrls?: readonly string[];
  readonly advertiseClientUrls?: readonly string[];
  /**
   * Additional URLs that serve only `/metrics`, `/health`, `/livez` and `/readyz`, without
   * requiring a client certificate.
   */
  readonly listenMetricsUrls?: readonly string[];
  readonly listenPeerUrls?: readonly string[];
  readonly advertisePeerUrls?: readonly string[];
  /** Peer URLs of all initial members by name, including this one. By default, only this member. */
  readonly initialCluster?: Readonly<Record<string, readonly string[]>>;
  /** Distinguishes clusters with the same URLs. Members with different tokens reject each other. */
  readonly clusterToken?: string;
  /**
   * Called if the directory was created with another `clusterToken`. The member stays in that
   * cluster.
   */
  readonly onOtherToken?: (message: string) => void;
  /** "existing" for a member that was added to a running cluster. */
  readonly initialClusterState?: "new" | "existing";
  /**
   * With "existing": client URLs of running members from which to fetch the member list. By
   * default, their peer URLs are used.
   */
  readonly joinEndpoints?: readonly string[];
  /**
   * etcd's `--force-new-cluster`, for recovery from permanent quorum loss. The member keeps its
   * data and becomes the only member of a new cluster. It takes effect once, even if it stays set.
   * It fails with `invalid-options` if another member still has a quorum, and fails if the data is
   * damaged.
   */
  readonly forceNewCluster?: boolean;
  /** Called with the result of `forceNewCluster`, before the member serves. */
  readonly onForced?: (forced: ForcedStore) => void;
  /**
   * Restores a snapshot at the first start. Give every initial member the same file and
   * `initialCluster`. It is ignored if the member already has data, so it may stay set. A damaged
   * file fails with `corrupt`.
   */
  readonly restore?: RestoreOptions;
  /**
   * Called each time a peer connection is rejected, in either direction, because of its cluster,
   * version or certificate.
   */
  readonly onPeerRefused?: (error: Error) => void;
  /**
   * Called after each attempt at background work, which is retried if it fails. `task` follows "cannot", as in
   * "compact the store's history". `error` is undefined after a success. It must not throw.
   */
  readonly onTaskOutcome?: (task: string, error: unknown) => void;
  /** For the `https` and `unixs` URLs among `listenClientUrls`. */
  readonly clientTls?: ClientTls;
  /**
   * TLS for `https` and `unixs` peer URLs. To enable it without downtime, set it on all members.
   * Then, one member at a time, change the peer URLs to https with `member update` and restart.
   */
  readonly peerTls?: PeerTls;
  /** Validity of "auto" certificates in years; 1 by default. */
  readonly selfSignedYears?: number;
  /** The etcd version reported to clients ("3.5.21"), for clients that require a specific one. */
  readonly apiVersion?: string;
  /**
   * The token type issued at login. By default, a random token that expires five minutes after its
   * last use.
   */
  readonly authTokens?: AuthTokens;
  /**
   * bcrypt cost of password hashes; 10 by default, 4 for tests. Each step doubles the time of a
   * user's first login.
   */
  readonly bcryptCost?: number;
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  /**
   * The factor by which the election timeout may grow while ticks or heartbeats are late, so that an
   * overloaded cluster keeps its leader; 1 by default. Above 1, a silent peer also keeps its connections for that long,
   * and leases last that many times longer while the leader is slow to confirm renewals.
   */
  readonly maxElectionStretch?: number;
  readonly snapshotCount?: number;
  /**
   * Bytes of log after which a snapshot is taken; 256 MiB by default, and more for a large store. The
   * log takes about three times this on disk.
   */
  readonly snapshotBytes?: number;
  /**
   * Interval in milliseconds at which the leader checkpoints the remaining TTL of long leases, so
   * that a new leader can resume from there; 300,000 by default. 0 disables it.
   */
  readonly leaseCheckpointMs?: number;
  /**
   * Log entries kept after a snapshot for slow followers; 5,000 by default. A follower that is
   * further behind gets the snapshot.
   */
  readonly snapshotCatchUpEntries?: number;
  /** Number of revisions of history to keep. By default, history is kept until it is compacted. */
  readonly keepRevisions?: number;
  /**
   * Milliseconds of history to keep, plus up to 5%. With `keepRevisions`, the longer one applies.
   */
  readonly keepHistoryMs?: number;
  /**
   * Compacts the history once its replaced and deleted values exceed both this many bytes and the size of
   * the current data. It overrides `keepRevisions` and `keepHistoryMs`, but spares the last minute.
   */
  readonly historyBytesMax?: number;
  /**
   * Interval in milliseconds at which the leader compares the members' data and raises the CORRUPT
   * alarm on a mismatch. Off by default.
   */
  readonly corruptCheckMs?: number;
  /** Idle time in milliseconds before a requested progress notification; 600,000 by default. */
  readonly watchProgressMs?: number;
  /** Maximum number of learners; 1 by default. */
  readonly maxLearners?: number;
  /** Serves etcd's v2 keys API at `/v2/keys`, from the v3 keys below `etcd-v2/`. Off by default. */
  readonly enableV2?: boolean;
  /** A learner serves all requests, as a follower does. Off by default, as in etcd. */
  readonly learnersServe?: boolean;
  /** The leader promotes a learner once it has started and nearly caught up. Off by default. */
  readonly autoPromoteLearners?: boolean;
  /**
   * Rejects membership changes that would leave too few started or reachable members for a quorum,
   * like etcd's `--strict-reconfig-check`. On by default.
   */
  readonly strictReconfigCheck?: boolean;
  /** Maximum number of operations in a transaction; 128 by default. */
  readonly maxTxnOps?: number;
  /** Maximum request size; 1.5 MiB by default. */
  readonly maxRequestBytes?: number;
  /**
   * Quota for keys, values, history and their overhead; 2 GiB by default. `Infinity` disables it.
   */
  readonly quotaBytes?: number;
  /**
   * Bytes of keys and values to keep in memory; 1 GiB by default. Beyond that, values of 64 bytes
   * or more are read from the newest snapshot file.
   */
  readonly memoryBytes?: number;
  /** Enables the audit log. Off by default. */
  readonly audit?: AuditOptions;
  /** Limits what each connection may do. Without one, all connections have full access, as in etcd. */
  readonly authorizer?: Authorizer;
  /** Maximum number of concurrent calls and streams per connection. Unlimited by default. */
  readonly maxConcurrentStreams?: number;
  /** Detects dead clients and disconnects those that ping too often. */
  readonly clientKeepAlive?: ClientKeepAlive;
  /** Origins (`https://host`) that may call the JSON gateway, or "*" for any. None by default. */
  readonly corsOrigins?: readonly string[];
  /** Host names accepted in HTTP requests without TLS, to prevent DNS rebinding. Any by default. */
  readonly hostWhitelist?: readonly string[];
}

/** HTTP/2 keep-alive settings, like etcd's `--grpc-keepalive-*`. Each is from 1 ms to 24 days. */
export interface ClientKeepAlive {
  /**
   * Minimum interval between a client's pings; 5,000 by default. Three faster pings without a
   * response in between close the connection.
   */
  readonly minTimeMs?: number;
  /** Interval between the server's pings; 7,200,000 by default. */
  readonly intervalMs?: number;
  /** Time to wait for a ping response before closing the connection; 20,000 by default. */
  readonly timeoutMs?: number;
}

/** The result of `forceNewCluster`. */
export interface ForcedStore {
  /** False if an earlier start already forced the cluster. */
  readonly done: boolean;
  /** The ID of the new cluster. */
  readonly clusterId: bigint;
  /** The removed members. They are rejected if they return. */
  readonly removed: readonly StoreMemberInfo[];
  /** Number of log entries that were not known to be committed and now count as committed. */
  readonly uncommitted: number;
}

/** Selects the type of token issued at login. */
export interface AuthTokens {
  /** Lifetime of a simple token in seconds after its last use. */
  readonly ttlSeconds?: number;
  /** Issues JWTs instead of simple tokens. All members need the same keys. */
  readonly jwt?: JwtOptions;
}

/** A running member. `stop` (or `await using`) releases everything except its directory. */
export interface StoreMember extends AsyncDisposable {
  readonly name: string;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** The bound client URLs, such as `http://127.0.0.1:41234`. */
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** The store without a network hop; the same contract as the client. */
  readonly local: KeyValue;
  /** Per-prefix limits. */
  readonly limits: PrefixLimiter;
  /** Lists and changes the cluster's members without a network hop. */
  readonly cluster: MemberAdmin;
  status(): StoreStatus;
  /** Yields the bytes that `etcdctl snapshot save` would write. Like `local`, it needs no user. */
  snapshot(): AsyncIterable<Uint8Array>;
  /**
   * Makes several membership changes at once, by joint consensus. It does not check that the new voters
   * are healthy. With `asOf`, a `raftAppliedIndex`, it is refused if the members have changed since.
   */
  changeMembers(
    changes: MemberChanges,
    options?: { readonly signal?: AbortSignal; readonly asOf?: number },
  ): Promise<void>;
  /**
   * Returns a lease's remaining and granted TTL in whole seconds and, with `keys`, its keys. `ttl` is -1 if
   * it does not exist.
   */
  leaseTimeToLive(
    id: bigint,
    options?: { readonly signal?: AbortSignal; readonly keys?: boolean },
  ): Promise<{
    readonly ttl: number;
    readonly grantedTtl: number;
    readonly keys: readonly Uint8Array[];
  }>;
  /**
   * Returns the milliseconds since a lease was last renewed, or since this member's election if that is
   * later. It sends no message, so only the leader knows: other members return undefined.
   */
  leaseSilentMs(id: bigint): number | undefined;
  /** Hands leadership to a voter, and resolves when it leads. Only the leader can. */
  transferLeadership(id: bigint): Promise<void>;
  /** Resolves when a leader is known. */
  ready(options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** Rejects after a fatal error, such as a failed fsync. The process should then exit. */
  readonly failed: Promise<never>;
  /**
   * Resolves when this member learns that it was removed from the cluster. It stops serving, and
   * its directory cannot be started again.
   */
  readonly removed: Promise<void>;
  stop(): Promise<void>;
}

/** Member IDs for {@link StoreMember.changeMembers}. */
export interface MemberChanges {
  /** Learners that become voters. */
  readonly promote?: readonly bigint[];
  /** Voters that become learners. */
  readonly demote?: readonly bigint[];
  readonly remove?: readonly bigint[];
}

/** This member's view of the store. `dbSize` is in bytes. `leader` is 0n if none is known. */
export interface StoreStatus {
  readonly leader: bigint;
  readonly isLeader: boolean;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly revision: number;
  readonly dbSize: number;
  readonly members: readonly StoreMemberInfo[];
  /**
   * On the leader: itself and the responsive members that have nearly caught up. Otherwise empty.
   */
  readonly inSync: readonly bigint[];
  /** The cluster's active alarms, ordered by member. */
  readonly alarms: readonly RaisedAlarm[];
  /** True while the log disk is full. The member cannot write until space is freed. */
  readonly diskFull: boolean;
  /** The reason, if the last snapshot has failed. The log grows until one succeeds. */
  readonly snapshotError?: string;
}
