import type { MemberProgress } from "../core/status.js";
import type { ConfState, Message, NodeId, Role } from "../core/types.js";

/** A group member. The transport dials `address`; `context` is application data. */
export interface Member {
  readonly id: NodeId;
  readonly address: string;
  readonly context: Uint8Array;
  readonly learner: boolean;
}

/** A member as a caller gives it. By default its `context` is empty, and it is a voter. */
export type MemberOptions = Pick<Member, "id" | "address"> & Partial<Member>;

/** One committed entry for the state machine. `command` is null for the leader's mark of a new term and for membership changes. */
export interface AppliedEntry<Command> {
  readonly index: number;
  readonly term: number;
  readonly command: Command | null;
}

/**
 * Random access to a snapshot's state, for a state machine that does not keep everything in memory.
 * It stays readable after newer snapshots replace the file.
 */
export interface StoredState {
  /**
   * Synchronously reads and verifies bytes [position, position + length) of the concatenated
   * chunks. Do not modify the result.
   *
   * @throws RaftError `corrupt` or `storage-failed`, which also stop the group; `stopped` after
   * `close`
   */
  read(position: number, length: number): Uint8Array;
  /**
   * Loads up to 16 MiB of a range in the background, so that `read` does not block. Returns null if
   * there is nothing to load. Never rejects; `read` reports errors.
   */
  prefetch(position: number, length: number): Promise<void> | null;
  /** Closes the file, which allows its disk space to be freed. Closing the group also closes it. */
  close(): void;
}

/** Opens a snapshot's state for random access. The caller must close it. */
export type OpenStoredState = () => Promise<StoredState>;

/** A state, as chunks. */
export interface StateChunks extends AsyncIterable<Uint8Array> {
  /**
   * True if later calls of `apply` and `restore` cannot change the chunks. The group then continues
   * to apply entries while it writes them, which suits a large state.
   */
  readonly isolated?: boolean;
  /** Called once all of them are durable in a snapshot file. */
  stored?(open: OpenStoredState): Promise<void>;
}

/**
 * The replicated state machine. `apply` is synchronous and must be deterministic: the same entries
 * must give the same state and results on every member. It must be empty when the group is opened,
 * because the group applies the log again.
 */
export interface StateMachine<Command, Result> {
  /**
   * Applies entries in order and returns one result per command, or none at all. After any other
   * number, the callers of that batch get `undefined`, and each later call has one entry. Entries
   * with a null command come in calls of their own, whose results are ignored.
   */
  apply(entries: readonly AppliedEntry<Command>[]): readonly Result[];
  /**
   * Returns the current state as chunks. If this is a generator method, the group changes nothing until
   * it has read the last one. Any other function gets that pause for half of `requestTimeoutMs`, and
   * its view must stay fixed afterwards. At most one snapshot runs at a time. An abandoned snapshot's
   * iterator is closed with `return`.
   */
  snapshot(): StateChunks;
  /**
   * Replaces the whole state. If this rejects or `chunks` fails, the old state must not be used; at
   * startup, it is called again with an older snapshot if there is one. The state machine may keep
   * the chunks, unless it calls `open` for random access to them. In that case each chunk is valid
   * only until the next is requested.
   */
  restore(
    chunks: AsyncIterable<Uint8Array>,
    at: { index: number; term: number },
    open: OpenStoredState,
  ): Promise<void>;
}

/** Converts commands to and from their bytes in the log. */
export interface Codec<Command> {
  encode(command: Command): Uint8Array;
  decode(bytes: Uint8Array): Command;
}

/** Time for the driver: real by default, virtual in tests. */
export interface Clock {
  /** Monotonic milliseconds. */
  now(): number;
  setTimeout(callback: () => void, ms: number): unknown;
  clearTimeout(handle: unknown): void;
  /** Runs `callback` after the next I/O poll. Node's `setImmediate` by default. */
  setImmediate?(callback: () => void): unknown;
}

/**
 * Carries messages between members. It may lose or delay any message, and duplicate any except
 * proposals (`Prop`), which would be applied twice. If a queue is full, it drops the message and
 * reports that.
 */
export interface Transport extends AsyncDisposable {
  /**
   * Binds the listen address before the group opens its directory, so that a duplicate process
   * fails early.
   */
  bind?(): Promise<void>;
  /** Starts delivering. */
  start(handlers: TransportHandlers): Promise<void>;
  /** Replaces the set of peers and their addresses. */
  setPeers(peers: readonly Pick<Member, "id" | "address">[]): void;
  /** Queues messages for their `to`; never blocks. */
  send(messages: readonly Message[]): void;
}

/** The callbacks through which a transport talks to its group. */
export interface TransportHandlers {
  /** A batch from one peer. */
  receive(messages: readonly Message[]): void;
  /** Reports lost messages to a member. The leader then sends one at a time until it responds. */
  unreachable(id: NodeId): void;
  /**
   * Reports that a member's process has exited: its connections closed and its host refuses new
   * ones. A timeout is not enough. If it was the leader, it is replaced without waiting for an
   * election timeout.
   */
  ended?(id: NodeId): void;
  /** Reports the outcome of sending a snapshot to `id`. */
  snapshotSent(id: NodeId, ok: boolean): void;
  /** Streams the snapshot file at `index`, starting at offset `from` (0 by default). */
  openSnapshot(index: number, from?: number): AsyncIterable<Uint8Array>;
  /**
   * Returns the number of durable, verified bytes that an interrupted transfer left of the snapshot
   * at `index`. If absent, transfers always restart.
   */
  snapshotLength?(index: number, term: number): Promise<number>;
  /**
   * Durably stores an incoming snapshot, starting at offset `from` (0, or the result of
   * `snapshotLength`). It must resolve before the snapshot's message is delivered.
   */
  storeSnapshot(
    index: number,
    term: number,
    chunks: AsyncIterable<Uint8Array>,
    from?: number,
  ): Promise<void>;
}

/** A member's current status. */
export interface GroupStatus {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly role: Role;
  readonly leader: NodeId;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly firstIndex: number;
  readonly snapshotIndex: number;
  readonly confState: ConfState;
  /** This member's pending proposals and reads, and the size of those proposals. */
  readonly pendingProposals?: number;
  readonly pendingBytes?: number;
  readonly pendingReads?: number;
  /** True while the log disk is full and this member rejects proposals. */
  readonly diskFull?: boolean;
  /** The error of the last snapshot attempt, or null if it succeeded. */
  readonly snapshotError?: Error | null;
  /** The voters that the last `unreachable` event named. Empty while there is a leader. */
  readonly unreachable?: readonly NodeId[];
  /** Each member's replication progress. Empty unless this member is the leader. */
  readonly progress?: ReadonlyMap<NodeId, MemberProgress>;
}
