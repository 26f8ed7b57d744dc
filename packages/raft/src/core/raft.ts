import type { ProgressDefaults } from "./conf-change/changer.js";
import { restoreConfiguration } from "./conf-change/restore.js";
import type { ResolvedConfig } from "./config.js";
import { RaftError } from "./errors.js";
import { fail } from "./invariant.js";
import { NO_DATA, payloadSize } from "./log/entry.js";
import { RaftLog } from "./log/log.js";
import { draft, type MessageDraft } from "./message.js";
import { Lease } from "./reads/lease.js";
import { ReadOnly } from "./reads/read-only.js";
import { Tracker } from "./tracker/tracker.js";
import {
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  NONE,
  type NodeId,
  type ReadState,
  Role,
} from "./types.js";

const NEW_TERM: readonly Entry[] = [{ term: 0, index: 0, type: EntryType.Normal, data: NO_DATA }];

/**
 * One member's state and role transitions. Message handling is in `step/`, timers are in
 * `step/tick.ts`, and `RawNode` is the public interface.
 */
export class Raft {
  readonly id: NodeId;
  readonly config: ResolvedConfig;
  readonly log: RaftLog;
  readonly tracker: Tracker = new Tracker();

  term = 0;
  vote: NodeId = NONE;
  role: Role = Role.Follower;
  lead: NodeId = NONE;
  /** The target of the current leadership transfer, or `NONE`. */
  leadTransferee: NodeId = NONE;
  /** No configuration change may be proposed until this index is applied. */
  pendingConfIndex = 0;
  /** Index of the last restored snapshot, which includes all configuration changes up to it. */
  restoredIndex = 0;
  /**
   * Data bytes appended by this leader and not yet applied. May underestimate, but never
   * overestimates.
   */
  uncommittedSize = 0;

  /** See `Config.priority`. */
  priority: number;

  electionElapsed = 0;
  heartbeatElapsed = 0;
  randomizedElectionTimeout = 0;

  lease: Lease = new Lease();
  /** With lease reads: the remaining ticks for which this member will not elect a new leader. */
  promisedTicks = 0;
  readOnly: ReadOnly = new ReadOnly();
  /** Reads received before the first commit of this term. */
  pendingReads: Message[] = [];
  readStates: ReadState[] = [];
  /** Messages that can be sent immediately. */
  messages: Message[] = [];
  /** Messages to send, or deliver locally, once the current unstable state is durable. */
  messagesAfterAppend: Message[] = [];

  constructor(config: ResolvedConfig) {
    this.id = config.id;
    this.config = config;
    this.priority = config.priority;
    this.log = new RaftLog(config.storage, config.maxCommittedSizePerReady);
    const { hardState, confState } = config.storage.initialState();
    const { membership, progress } = restoreConfiguration(confState, this.progressDefaults());
    this.tracker.switchTo(membership, progress);
    this.#load(hardState);
    this.becomeFollower(this.term, NONE);
    // A promise from before a restart may still be counted on.
    this.promise();
  }

  /**
   * Promises not to elect a new leader for one election timeout. The leader's lease relies on this.
   */
  promise(): void {
    if (this.config.readOnly === "lease") this.promisedTicks = this.config.electionTick;
  }

  /** True while reads need no heartbeat round. See {@link Lease}. */
  get holdsLease(): boolean {
    if (this.role !== Role.Leader || this.config.readOnly !== "lease") return false;
    return this.lease.holds(this.config.electionTick);
  }

  #load({ term, vote, commit }: HardState): void {
    // Applied entries and those in a snapshot are committed, even if a crash lost the commit index.
    const known = Math.max(commit, this.log.committed, this.config.applied);
    if (known > this.log.lastIndex()) {
      const last = this.log.lastIndex();
      throw new RaftError(
        "corrupt",
        `the log ends at ${last}, before ${known}, which is committed`,
      );
    }
    this.log.committed = known;
    this.term = term;
    this.vote = vote;
    if (this.config.applied > this.log.applied) this.log.appliedTo(this.config.applied, 0);
  }

  progressDefaults(lastIndex: number = this.log.lastIndex()): ProgressDefaults {
    const { maxInflightMsgs, maxInflightBytes } = this.config;
    return { lastIndex, maxInflightMsgs, maxInflightBytes };
  }

  /** True if this member may campaign: it is a voter and is not restoring a snapshot. */
  get promotable(): boolean {
    const progress = this.tracker.get(this.id);
    return progress !== undefined && !progress.isLearner && !this.log.restoring;
  }

  get committedInCurrentTerm(): boolean {
    return this.log.matches(this.log.committed, this.term);
  }

  /**
   * Queues a message. Vote and append responses, including rejections, are held until the state
   * they report is durable (dissertation, section 3.8).
   */
  send(message: MessageDraft): void {
    const { type } = message;
    if (message.from === NONE) message.from = this.id;
    const isVote =
      type === MessageType.Vote ||
      type === MessageType.VoteResp ||
      type === MessageType.PreVote ||
      type === MessageType.PreVoteResp;
    if (isVote) {
      // A member still at term 0 can reject a vote.
      if (message.term === 0 && !message.reject) fail("a vote was sent without its term");
    } else {
      if (message.term !== 0) fail(`message ${type} was given a term before it was sent`);
      // Proposals and reads are forwarded without a term, like local messages.
      if (type !== MessageType.Prop && type !== MessageType.ReadIndex) message.term = this.term;
    }
    if (
      type === MessageType.AppResp ||
      type === MessageType.VoteResp ||
      type === MessageType.PreVoteResp
    ) {
      this.messagesAfterAppend.push(message);
      return;
    }
    if (message.to === this.id) fail(`message ${type} was sent to its sender`);
    this.messages.push(message);
  }

  /**
   * Appends entries to the leader's log. Returns false if that would exceed `maxUncommittedSize`.
   * Any size is accepted if no data is uncommitted, and empty entries are always accepted.
   */
  appendEntries(entries: readonly Entry[]): boolean {
    const size = payloadSize(entries);
    const used = this.uncommittedSize;
    if (used > 0 && size > 0 && used + size > this.config.maxUncommittedSize) return false;
    this.uncommittedSize = used + size;

    const first = this.log.lastIndex() + 1;
    const appended: Entry[] = [];
    for (let i = 0; i < entries.length; i++) {
      const { type, data } = entries[i]!;
      appended.push({ term: this.term, index: first + i, type, data });
    }
    if (!Number.isSafeInteger(first + entries.length)) fail("the log is full");
    this.log.append(appended);
    // The leader counts itself only when its own write is durable.
    const ack = draft(MessageType.AppResp, this.id);
    ack.index = this.log.lastIndex();
    this.send(ack);
    return true;
  }

  /** Advances the leader's commit index to the quorum's match index. Returns true if it moved. */
  maybeCommit(): boolean {
    return this.log.maybeCommit(this.tracker.committed(), this.term);
  }

  reduceUncommittedSize(size: number): void {
    this.uncommittedSize = Math.max(0, this.uncommittedSize - size);
  }

  becomeFollower(term: number, lead: NodeId): void {
    this.#reset(term);
    this.lead = lead;
    this.role = Role.Follower;
  }

  becomeCandidate(): void {
    if (this.role === Role.Leader) fail("a leader became candidate");
    this.#reset(this.term + 1);
    this.vote = this.id;
    this.role = Role.Candidate;
  }

  /** Keeps the term and vote, so that a lost pre-vote does not disrupt the group. */
  becomePreCandidate(): void {
    if (this.role === Role.Leader) fail("a leader became pre-candidate");
    this.tracker.votes.clear();
    this.lead = NONE;
    this.role = Role.PreCandidate;
  }

  becomeLeader(): void {
    if (this.role === Role.Follower) fail("a follower became leader");
    this.#reset(this.term);
    this.lead = this.id;
    this.role = Role.Leader;
    const own = this.tracker.get(this.id);
    if (own === undefined) fail("a member that is not in the configuration became leader");
    own.becomeReplicate();
    own.recentActive = true;
    // The log tail may contain a configuration change, so allow no new one until the tail is
    // applied (see the dissertation's errata on single-server changes).
    this.pendingConfIndex = this.log.lastIndex();
    if (!this.appendEntries(NEW_TERM)) fail("the mark of a new term was refused");
  }

  #reset(term: number): void {
    if (term < this.term) fail(`term went back from ${this.term} to ${term}`);
    if (this.term !== term) {
      this.term = term;
      this.vote = NONE;
    }
    this.lead = NONE;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTick, random } = this.config;
    this.randomizedElectionTimeout = electionTick + random(electionTick);
    this.leadTransferee = NONE;
    this.tracker.votes.clear();
    const last = this.log.lastIndex();
    for (const id of this.tracker.ids) {
      const progress = this.tracker.get(id)!;
      progress.reset(last + 1);
      if (id === this.id) progress.match = last;
    }
    this.pendingConfIndex = 0;
    this.uncommittedSize = 0;
    this.lease = new Lease();
    this.readOnly = new ReadOnly();
    this.pendingReads = [];
  }
}
