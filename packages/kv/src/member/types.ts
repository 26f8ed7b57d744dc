import type { Authorizer } from "../access/types.js";
import type { RaisedAlarm, StoreMemberInfo } from "../api/types.js";
import type { AuditOptions } from "../audit/types.js";
import type { JwtOptions } from "../auth/jwt.js";
import type { KeyValue } from "../client/key-value.js";
import type { MemberAdmin } from "../client/member-admin.js";
import type { PrefixLimiter } from "../client/prefix-limiter.js";
import type { RestoreOptions } from "../restore/types.js";
import type { ClientTls, PeerTls } from "../tls/types.js";

/**
 * How to start one store member. All addresses are loopback with free ports unless told.
 *
 * As with etcd, `advertisePeerUrls` and all that tells of a cluster's beginning (`initialCluster`, its state,
 * `clusterToken`, `joinEndpoints`) count at the first start: from then on the member is who its directory says,
 * and its peer URLs are changed in its cluster (`etcdctl member update`).
 */
export interface MemberOptions {
  /** etcd's `--name`; "default". */
  readonly name?: string;
  /** A folder of this member alone; "memory" keeps nothing (the default). */
  readonly storage?: { readonly directory: string } | "memory";
  /** `http(s)://host:port` or `unix(s)://path` URLs; port 0 picks a free one. */
  readonly listenClientUrls?: readonly string[];
  readonly advertiseClientUrls?: readonly string[];
  /** More URLs for `/metrics`, `/health`, `/livez` and `/readyz` alone, which ask nobody for a certificate. */
  readonly listenMetricsUrls?: readonly string[];
  readonly listenPeerUrls?: readonly string[];
  readonly advertisePeerUrls?: readonly string[];
  /** Name → peer URLs of all first members, this one included; alone by default. */
  readonly initialCluster?: Readonly<Record<string, readonly string[]>>;
  /** Tells new clusters apart that have the same URLs: their members refuse each other. */
  readonly clusterToken?: string;
  /** The directory is of a cluster with another `clusterToken`, to which the member goes on to belong. */
  readonly onOtherToken?: (message: string) => void;
  /** "existing" for a member that was added to a running cluster. */
  readonly initialClusterState?: "new" | "existing";
  /** With "existing": client URLs of members that run, to learn the cluster from; their peer URLs without. */
  readonly joinEndpoints?: readonly string[];
  /**
   * etcd's `--force-new-cluster`, for the last member of a cluster whose majority is lost for good: it
   * becomes the only one of a new cluster and keeps all its data. Done once, also where it stays set;
   * refused (`invalid-options`) where another member still has a majority, and where there is damage.
   */
  readonly forceNewCluster?: boolean;
  /** With `forceNewCluster`: what was done, before the member serves. */
  readonly onForced?: (forced: ForcedStore) => void;
  /**
   * The first start begins with a snapshot: one of the first members of a new cluster, each started
   * with the same file and `initialCluster`. Where the member has data already nothing is done, so it
   * may stay set. Throws `corrupt` naming file and place.
   */
  readonly restore?: RestoreOptions;
  /** A peer of another cluster or version, or with a bad certificate, was refused, or refused this member; told at every attempt. */
  readonly onPeerRefused?: (error: Error) => void;
  /** For the `https` and `unixs` URLs among `listenClientUrls`. */
  readonly clientTls?: ClientTls;
  /**
   * For the `https` and `unixs` URLs among those of members. To switch TLS on while the cluster serves: give all
   * members this, then one by one `member update` its peer URLs to https and start it again with these.
   */
  readonly peerTls?: PeerTls;
  /** How long certificates made by "auto" hold; 1. */
  readonly selfSignedYears?: number;
  /**
   * The release of etcd that clients are told this is ("3.5.21"): for those that look for another and would
   * refuse to talk.
   */
  readonly apiVersion?: string;
  /** What a login gets: a random token that lives five minutes beyond its last use, by default. */
  readonly authTokens?: AuthTokens;
  /** Of the passwords' hashes: one more doubles what a user's first login takes; 10 by default (100 ms), 4 for tests. */
  readonly bcryptCost?: number;
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  readonly snapshotCount?: number;
  /**
   * How often the leader tells the others what is left of the longer leases (etcd's lease checkpoints), in
   * milliseconds, so that a new leader goes on from there; 300,000 by default, 0 for never.
   */
  readonly leaseCheckpointMs?: number;
  /** Log entries kept behind a snapshot for followers that lag; 5,000 by default. A follower behind them gets the snapshot. */
  readonly snapshotCatchUpEntries?: number;
  /** History is kept for so many revisions; all of it when absent, until somebody compacts. */
  readonly keepRevisions?: number;
  /** History is kept for so many milliseconds, and up to a twentieth more; with `keepRevisions` what either wants. */
  readonly keepHistoryMs?: number;
  /** The leader compares all members' data so often, and raises the CORRUPT alarm where they differ; never by default. */
  readonly corruptCheckMs?: number;
  /** Silence after which a watch that wants it is told of progress, in milliseconds; 600,000 by default. */
  readonly watchProgressMs?: number;
  /** Learners that the cluster may have at a time; 1 by default. */
  readonly maxLearners?: number;
  /** Serves etcd's v2 keys API at `/v2/keys`, from the v3 keys below `etcd-v2/`. Off by default. */
  readonly enableV2?: boolean;
  /** A learner serves all requests, as a follower does. Off by default, as in etcd. */
  readonly learnersServe?: boolean;
  /** The leader promotes a learner as soon as it has started and has nearly all of the log; off by default. */
  readonly autoPromoteLearners?: boolean;
  /**
   * Changes of membership after which too few members would have started or answer are refused, as with
   * etcd's `--strict-reconfig-check`; on by default.
   */
  readonly strictReconfigCheck?: boolean;
  /** 128 by default. */
  readonly maxTxnOps?: number;
  /** 1.5 MiB by default. */
  readonly maxRequestBytes?: number;
  /** Of keys, values and history, with what it takes to keep them; 2 GiB by default, `Infinity` for no bound. */
  readonly quotaBytes?: number;
  /**
   * Bytes of keys and values that are kept in memory; 1 GiB by default. Of what is beyond, values of 64 bytes
   * and more are read from the newest snapshot's file.
   */
  readonly memoryBytes?: number;
  /** Tells who did what to which keys, when, from where and with what outcome; off by default. */
  readonly audit?: AuditOptions;
  /** Limits what each connection may do. Without one, all connections have full access, as in etcd. */
  readonly authorizer?: Authorizer;
  /** Calls and streams that one connection may have open at a time; no bound by default. */
  readonly maxConcurrentStreams?: number;
  /** Finds clients that are gone, and keeps off those that ping too much. */
  readonly clientKeepAlive?: ClientKeepAlive;
  /** Origins (`https://host`) whose pages may use the JSON gateway, "*" for any; none by default. */
  readonly corsOrigins?: readonly string[];
  /** Host names that HTTP without TLS answers to, against DNS rebinding; any by default. */
  readonly hostWhitelist?: readonly string[];
}

/** HTTP/2 pings on connections of clients: etcd's `--grpc-keepalive-*`. All are 1 ms to 24 days. */
export interface ClientKeepAlive {
  /** A client that pings more often, three times with no answer in between, is cut off; 5,000. */
  readonly minTimeMs?: number;
  /** Between two of the server's own pings; 7,200,000. */
  readonly intervalMs?: number;
  /** A ping of the server's that is not answered for so long ends the connection; 20,000. */
  readonly timeoutMs?: number;
}

/** What `forceNewCluster` did. */
export interface ForcedStore {
  /** False where it was done at an earlier start, and nothing was done now. */
  readonly done: boolean;
  /** The new cluster's. */
  readonly clusterId: bigint;
  /** The members that were lost; those that come back are refused. */
  readonly removed: readonly StoreMemberInfo[];
  /** Log entries that this member did not know to be committed, and that count now. */
  readonly uncommitted: number;
}

/** Tokens of those who log in. */
export interface AuthTokens {
  /** How long a simple token lives beyond its last use. */
  readonly ttlSeconds?: number;
  /** Signed tokens in place of simple ones; the same keys on each member. */
  readonly jwt?: JwtOptions;
}

/** A running store member. `stop` (or `await using`) leaves nothing behind but its directory. */
export interface StoreMember extends AsyncDisposable {
  readonly name: string;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** As bound: `http://127.0.0.1:41234`. */
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** The store without a network hop; the same contract as the client. */
  readonly local: KeyValue;
  /** What the keys with one prefix may take. */
  readonly limits: PrefixLimiter;
  /** Lists and changes the cluster's members without a network hop. */
  readonly cluster: MemberAdmin;
  status(): StoreStatus;
  /**
   * Makes several membership changes at once, by joint consensus. It does not check that the new voters
   * are healthy. With `asOf`, a `raftAppliedIndex`, it is refused if the members have changed since.
   */
  changeMembers(
    changes: MemberChanges,
    options?: { readonly signal?: AbortSignal; readonly asOf?: number },
  ): Promise<void>;
  /** Hands leadership to a voter, and resolves when it leads. Only the leader can. */
  transferLeadership(id: bigint): Promise<void>;
  /** Resolves when a leader is known. */
  ready(options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** Rejects with the reason when the member can no longer go on (a failed fsync); the process should exit. */
  readonly failed: Promise<never>;
  /**
   * Resolves when the cluster has removed this member and it has heard of that. It never serves again, and a
   * start from its directory is refused.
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

/** The store as this member has it. `dbSize` is in bytes; `leader` is 0n while it knows none. */
export interface StoreStatus {
  readonly leader: bigint;
  readonly isLeader: boolean;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly revision: number;
  readonly dbSize: number;
  readonly members: readonly StoreMemberInfo[];
  /** On the leader: itself and the members that answer and have nearly all of its log. Empty elsewhere. */
  readonly inSync: readonly bigint[];
  /** What is raised in the cluster, in order of members. */
  readonly alarms: readonly RaisedAlarm[];
  /** This member's log has no space left on its disk: it writes nothing until it has. */
  readonly diskFull: boolean;
}
