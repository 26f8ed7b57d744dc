/**
 * The core's input and output types: entries, messages, configuration changes and snapshots.
 * Behaviour and names follow etcd-io/raft (`raftpb`). Indexes, terms and member IDs are numbers,
 * asserted to be safe integers.
 */

/** A member ID: a safe integer ≥ 1, or {@link NONE}. */
export type NodeId = number;

/** The ID that means no member, such as when no leader is known. */
export const NONE: NodeId = 0;

/** The kind of a log entry. */
export const EntryType = { Normal: 0, ConfChange: 1, ConfChangeV2: 2 } as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** A log entry. Empty `data` marks the start of a leader's term. */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** The state that a member must persist: its term, vote and commit index. */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId;
  readonly commit: number;
}

/** The voters and learners. `votersOutgoing` is non-empty only in a joint configuration. */
export interface ConfState {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
}

/** The index and term of a snapshot's last entry, and the membership at that point. */
export interface SnapshotMetadata {
  readonly confState: ConfState;
  readonly index: number;
  readonly term: number;
}

/**
 * The state at `metadata.index`. `data` is opaque to the core; the driver uses a file reference.
 */
export interface Snapshot {
  readonly metadata: SnapshotMetadata;
  readonly data: Uint8Array;
}

/**
 * Message types, with the names and numbers of `raftpb.MessageType`. `Hup`, `Beat`, `CheckQuorum`,
 * `Unreachable` and `SnapStatus` are local. Storage messages go between the core and its driver.
 */
export const MessageType = {
  Hup: 0,
  Beat: 1,
  Prop: 2,
  App: 3,
  AppResp: 4,
  Vote: 5,
  VoteResp: 6,
  Snap: 7,
  Heartbeat: 8,
  HeartbeatResp: 9,
  Unreachable: 10,
  SnapStatus: 11,
  CheckQuorum: 12,
  TransferLeader: 13,
  TimeoutNow: 14,
  ReadIndex: 15,
  ReadIndexResp: 16,
  PreVote: 17,
  PreVoteResp: 18,
  StorageAppend: 19,
  StorageAppendResp: 20,
  StorageApply: 21,
  StorageApplyResp: 22,
  ForgetLeader: 23,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/** Addressee of storage work when `asyncStorageWrites` is on (etcd's LocalAppendThread). */
export const LOCAL_APPEND_THREAD: NodeId = -1;
/** Addressee of apply work when `asyncStorageWrites` is on (etcd's LocalApplyThread). */
export const LOCAL_APPLY_THREAD: NodeId = -2;

/** One message between members, or between the core and its storage threads. Absent numbers are 0. */
export interface Message {
  readonly type: MessageType;
  readonly to: NodeId;
  readonly from: NodeId;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** Only on StorageAppend: with `term` and `commit` the hard state to persist. */
  readonly vote: NodeId;
  readonly snapshot: Snapshot | null;
  readonly reject: boolean;
  readonly rejectHint: number;
  /** Campaign reason, or the token of a ReadIndex round. */
  readonly context: Uint8Array | null;
  /** Only on Vote and PreVote: the candidate's `Config.priority`. */
  readonly priority: number;
  /** Only on storage messages: the messages to deliver once the work is durable or applied. */
  readonly responses: readonly Message[];
}

/**
 * The change to one member (`raftpb.ConfChangeType`). `UpdateNode` changes only application data.
 */
export const ConfChangeType = {
  AddNode: 0,
  RemoveNode: 1,
  UpdateNode: 2,
  AddLearnerNode: 3,
} as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/** One step of a {@link ConfChange}. */
export interface ConfChangeSingle {
  readonly type: ConfChangeType;
  readonly nodeId: NodeId;
}

/**
 * How a change uses joint consensus (Raft dissertation §4.3). `Auto` uses it only for several steps
 * at once, and `JointImplicit` always. Both leave the joint configuration automatically.
 * `JointExplicit` stays in it until an empty change is proposed.
 */
export const ConfChangeTransition = { Auto: 0, JointImplicit: 1, JointExplicit: 2 } as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

/**
 * A membership change. `context` is application data, such as addresses. An empty `changes` list
 * leaves a joint configuration.
 */
export interface ConfChange {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly ConfChangeSingle[];
  readonly context: Uint8Array;
}

/** The current leader and this member's role. It need not be persisted. */
export interface SoftState {
  readonly lead: NodeId;
  readonly role: Role;
}

/**
 * A member's role. A `PreCandidate` checks that it could win before raising the term (Raft
 * dissertation §9.6).
 */
export const Role = { Follower: 0, Candidate: 1, Leader: 2, PreCandidate: 3 } as const;
export type Role = (typeof Role)[keyof typeof Role];

/** A finished ReadIndex round: reads asked with `context` may be served once `index` is applied. */
export interface ReadState {
  readonly index: number;
  readonly context: Uint8Array;
}

/** The work to persist, send and apply. Unchanged state is null. See `RawNode.ready`. */
export interface Ready {
  readonly softState: SoftState | null;
  readonly hardState: HardState | null;
  readonly readStates: readonly ReadState[];
  /** Entries to persist before sending `messages`, except for a leader's appends. */
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | null;
  readonly committedEntries: readonly Entry[];
  readonly messages: readonly Message[];
  /** True if new entries, or a change of term or vote, require an fsync. */
  readonly mustSync: boolean;
}

/** The core's synchronous, read-only view of the log. Methods throw `RaftError`. */
export interface Storage {
  /** Returns the persisted state, which is zero and empty for a new member. */
  initialState(): { hardState: HardState; confState: ConfState };
  /** Entries of [low, high), at least one, at most `maxBytes` of data. Throws `compacted` or `unavailable`. */
  entries(low: number, high: number, maxBytes: number): Entry[];
  /** Term of `index`, which lies in [firstIndex − 1, lastIndex]. Throws `compacted` or `unavailable`. */
  term(index: number): number;
  /** Index of the oldest entry that is not compacted away; `lastIndex() + 1` where there is none. */
  firstIndex(): number;
  /** Index of the newest entry, or of the snapshot where there is none after it. */
  lastIndex(): number;
  /**
   * Returns the newest snapshot for member `to`, which ignores it unless the configuration includes
   * `to`. If this throws `snapshot-temporarily-unavailable`, the core retries after the next
   * heartbeat.
   */
  snapshot(to: NodeId): Snapshot;
}
