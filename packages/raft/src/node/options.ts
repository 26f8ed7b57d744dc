import type { RaftError } from "../core/errors.js";
import type { NodeId } from "../core/types.js";
import type { Disk } from "./disk/disk.js";
import type { RaftMetrics } from "./metrics/types.js";
import type { Clock, Codec, Member, MemberOptions, StateMachine, Transport } from "./types.js";

/** Options of `RaftGroup.open`. */
export interface RaftGroupOptions<Command, Result> {
  readonly id: NodeId;
  /** Must match the data directory and every peer. A mismatch is rejected with `wrong-cluster`. */
  readonly clusterId: string;
  /**
   * The initial members, identical on each. Used only if the storage is empty and `join` is false.
   */
  readonly members: readonly MemberOptions[];
  /** True for a member that was added to a running group: it starts empty and learns from the leader. */
  readonly join?: boolean;
  /** A directory used only by this member, or "memory", which persists nothing. */
  readonly storage: DirectoryStorage | "memory";
  readonly transport: Transport;
  readonly stateMachine: StateMachine<Command, Result>;
  /** JSON by default, which refuses commands that it would change, such as those with bytes. */
  readonly codec?: Codec<Command>;
  /** Tick length in milliseconds; 100 by default. */
  readonly tickMs?: number;
  /** Election timeout in ticks, randomized within [n, 2n); 10 by default. */
  readonly electionTicks?: number;
  /**
   * The factor by which the election timeout may grow while ticks or heartbeats are late, so that an
   * overloaded group keeps its leader; 1 by default.
   */
  readonly maxElectionStretch?: number;
  /** Ticks between heartbeats; 1 by default. */
  readonly heartbeatTicks?: number;
  /**
   * Election priority; 0 by default, and may be negative. A voter rejects a candidate with a lower
   * priority unless the candidate's log is more up to date.
   */
  readonly priority?: number;
  /**
   * Number of applied entries that triggers a snapshot; 50,000 by default. If the last snapshot
   * exceeded 64 MiB, this and `snapshotBytes` are scaled by up to four.
   */
  readonly snapshotEntries?: number;
  /** Entries kept after a snapshot for slow followers, up to `snapshotBytes`; 5,000 by default. */
  readonly keepEntries?: number;
  /**
   * Bytes of the log's newest entries that are kept in memory; 64 MiB by default. Older ones are read
   * from the disk when a member that lags needs them.
   */
  readonly logMemoryBytes?: number;
  /**
   * Maximum bytes of uncommitted proposals; 64 MiB by default. More fail with `proposal-dropped`.
   */
  readonly maxUncommittedBytes?: number;
  /**
   * Bytes of applied entries that trigger a snapshot; 256 MiB by default. After a snapshot of more
   * than 64 MiB, it is at least half of that one's size.
   */
  readonly snapshotBytes?: number;
  /** Maximum command size; 16 MiB by default. Larger ones fail with `proposal-dropped`. */
  readonly maxCommandBytes?: number;
  /** Maximum number of pending proposals; 100,000 by default. More fail with `proposal-dropped`. */
  readonly maxPendingProposals?: number;
  /**
   * Maximum bytes of pending proposals; 128 MiB by default. More fail with `proposal-dropped`, but
   * one larger command is accepted if nothing else is pending.
   */
  readonly maxPendingBytes?: number;
  /**
   * Timeout in milliseconds, after which a proposal fails with `proposal-uncertain` and a read with
   * `read-unavailable`. By default, 5,000 plus two election timeouts. A group of one member checks
   * it once per election timeout.
   */
  readonly requestTimeoutMs?: number;
  /** Receives metrics. Pass the same object to the transport. */
  readonly metrics?: RaftMetrics;
  readonly clock?: Clock;
  /** Returns a uniform random number in [0, 1), for election timeouts. */
  readonly random?: () => number;
}

/** Where a member keeps its log and snapshots. */
export interface DirectoryStorage {
  readonly directory: string;
  /** The real disk by default; tests put a {@link MemoryDisk} here. */
  readonly disk?: Disk;
  /**
   * Maximum size of a log segment; 32 MiB by default. Segments start at 1 MiB and grow fourfold.
   */
  readonly segmentBytes?: number;
}

/** The events of a running group. */
export interface RaftGroupEvents {
  leader: [leader: NodeId, term: number];
  members: [members: readonly Member[]];
  /** A local or received snapshot became durable, and the log before it was compacted. */
  snapshot: [snapshot: SnapshotEvent];
  /**
   * This member has had no leader for three election timeouts, and has not heard from these voters
   * in that time. The error names their addresses. The member keeps trying, and repeats the event
   * only if the list changes.
   */
  unreachable: [error: RaftError, members: readonly Member[]];
  /** The member stopped after a failed fsync or corruption. The process should exit. */
  fatal: [error: Error];
}

/** A snapshot that this member took, or that replaced its state. */
export interface SnapshotEvent {
  readonly index: number;
  readonly term: number;
  readonly source: "taken" | "received";
}

/** One change of membership among several that take effect together. */
export type MemberChange =
  /** Adds a voter. Start it with `join: true`. */
  | { readonly type: "add"; readonly member: Omit<MemberOptions, "learner"> }
  /** Adds a member that receives the log but does not vote. */
  | { readonly type: "add-learner"; readonly member: Omit<MemberOptions, "learner"> }
  /** Makes a learner a voter. */
  | { readonly type: "promote"; readonly id: NodeId }
  /** Makes a voter a learner. */
  | { readonly type: "demote"; readonly id: NodeId }
  | { readonly type: "remove"; readonly id: NodeId };

/** Options of `RaftGroup.propose`. */
export interface ProposeOptions {
  /** Aborts the wait with `proposal-uncertain`. The proposal itself cannot be withdrawn. */
  readonly signal?: AbortSignal;
  /**
   * Rejects with `proposal-dropped` instead of forwarding if this member is not the leader. Use it
   * for leader-only work, such as revoking leases.
   */
  readonly onlyAsLeader?: boolean;
  /** With `onlyAsLeader`: only if the leader's term is still this one. */
  readonly term?: number;
}

/** Options of calls that wait. */
export interface WaitOptions {
  readonly signal?: AbortSignal;
}

/** Options of membership changes. */
export interface MembershipOptions extends WaitOptions {
  /**
   * The `status().applied` on which the change was based. If the membership has changed since, the
   * call rejects with `proposal-dropped`.
   */
  readonly asOf?: number;
}
