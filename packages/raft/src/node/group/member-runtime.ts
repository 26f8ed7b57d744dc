import { EventEmitter } from "node:events";
import {
  type ConfState,
  NONE,
  type NodeId,
  RaftError,
  RawNode,
  Role,
  type SoftState,
} from "../../index.js";
import type { OpenedStorage } from "../storage/storage.js";
import type { Member, TransportHandlers } from "../types.js";
import { Driver, type DriverHost } from "./driver.js";
import { ElectionPace } from "./election-pace.js";
import { ProposalQueue } from "./proposal-queue.js";
import { Proposals } from "./proposals.js";
import { Reads } from "./reads.js";
import type { Settings } from "./settings.js";
import { Silence } from "./silence.js";
import { Succession } from "./succession.js";
import { Ticker } from "./ticker.js";
import { Waits } from "./waits.js";

const MEBIBYTE = 1024 * 1024;
/** Ticks after which an unanswered read round is retried. */
const READ_RETRY_TICKS = 5;
const PAUSED_BY_SNAPSHOT =
  "; apply is paused until the state machine's snapshot ends; if its chunks are a fixed view, mark them as isolated";
/** Election timeouts between attempts at a snapshot that a member waits for. */
const SNAPSHOT_RETRY_ELECTIONS = 5;

/** Connects the components of an open member. `RaftGroup` is its public interface. */
export class MemberRuntime<Command, Result> {
  readonly settings: Settings<Command, Result>;
  readonly storage: OpenedStorage;
  readonly driver: Driver<Command, Result>;
  readonly proposals: Proposals;
  readonly queue: ProposalQueue;
  readonly reads: Reads;
  readonly silence: Silence;
  readonly waits: Waits = new Waits();
  readonly events: EventEmitter = new EventEmitter();
  /** Null before start and after stop. */
  #ticker: Ticker | null = null;
  readonly #succession: Succession;
  readonly #electionPace: ElectionPace;
  #soft: SoftState = { lead: NONE, role: Role.Follower };
  #failure: RaftError | null = null;
  #diskFull = false;
  #opened: { index: number; resolve: () => void; reject: (error: Error) => void } | null = null;

  constructor(
    settings: Settings<Command, Result>,
    storage: OpenedStorage,
    random: (n: number) => number,
  ) {
    const { id, clock, metrics, maxPendingProposals: count, maxPendingBytes: bytes } = settings;
    this.settings = settings;
    this.storage = storage;
    this.events.setMaxListeners(0);
    this.proposals = new Proposals(id, { count, bytes }, metrics);
    const raw = new RawNode({
      id,
      electionTick: settings.electionTicks,
      heartbeatTick: settings.heartbeatTicks,
      storage: storage.memory,
      applied: storage.snapshot?.metadata.index ?? 0,
      asyncStorageWrites: true,
      maxSizePerMsg: MEBIBYTE,
      maxCommittedSizePerReady: MEBIBYTE,
      maxUncommittedSize: settings.maxUncommittedBytes,
      maxInflightMsgs: 256,
      maxInflightBytes: 32 * MEBIBYTE,
      checkQuorum: true,
      preVote: true,
      stepDownOnRemoval: true,
      priority: settings.priority,
      random,
    });
    this.driver = new Driver({
      id,
      raw,
      storage,
      transport: settings.transport,
      stateMachine: settings.stateMachine,
      codec: settings.codec,
      clock,
      snapshotEntries: settings.snapshotEntries,
      snapshotBytes: settings.snapshotBytes,
      keepEntries: settings.keepEntries,
      snapshotRetryMs: SNAPSHOT_RETRY_ELECTIONS * settings.electionTicks * settings.tickMs,
      metrics,
      host: this.#host(),
    });
    this.queue = new ProposalQueue(id, raw, this.proposals, {
      send: (message) => this.driver.send(message),
      membersChangedAt: () => this.driver.membership.changedAt,
    });
    this.reads = new Reads(id, metrics, (context) => {
      raw.readIndex(context);
      this.driver.schedule();
    });
    this.#succession = new Succession(id, raw);
    const electionMs = settings.electionTicks * settings.tickMs;
    this.#electionPace = new ElectionPace(electionMs, settings.maxElectionStretch);
    this.silence = new Silence({
      id,
      electionTicks: settings.electionTicks,
      configured: settings.members,
      peers: () => this.#peers(),
      report: (error, members) => this.events.emit("unreachable", error, members),
    });
  }

  get leads(): boolean {
    return this.#soft.role === Role.Leader && this.#failure === null;
  }

  /** The leader as far as known, or `NONE`. */
  get leader(): NodeId {
    return this.driver.raw.basicStatus().lead;
  }

  get diskFull(): boolean {
    return this.#diskFull;
  }

  /** Replays the committed entries, then starts the transport and ticks. */
  async start(): Promise<void> {
    const { commit } = this.storage.hardState;
    if (this.driver.applied < commit) {
      const replayed = new Promise<void>((resolve, reject) => {
        this.#opened = { index: commit, resolve, reject };
      });
      this.driver.schedule();
      await replayed;
      this.#opened = null;
    }
    this.#setPeers();
    await this.settings.transport.start(this.#handlers());
    this.#tickEvery(this.settings.tickMs);
    const { voters, votersOutgoing }: ConfState = this.driver.membership.confState;
    const alone = voters.length === 1 && votersOutgoing.length === 0;
    if (alone && voters[0] === this.settings.id) this.driver.raw.campaign();
    this.driver.schedule();
  }

  async close(): Promise<void> {
    this.#stopTicking();
    this.#failure ??= new RaftError("stopped", "the group was closed");
    this.#rejectAll(this.#failure);
    await Promise.all([this.driver.stop(), this.settings.transport[Symbol.asyncDispose]()]);
    await this.storage.close();
  }

  /** @throws RaftError the error that stopped this member */
  checkRunning(): void {
    if (this.#failure) throw this.#failure;
  }

  /** @throws RaftError if a proposal of `bytes` cannot be accepted now */
  checkProposable(bytes: number): void {
    this.checkRunning();
    // Only the leader rejects. A follower still forwards, since others may have space. It stores
    // their entries while they fit, and catches up on the rest later.
    if (this.#diskFull && this.leads) throw new RaftError("disk-full", "no space left for the log");
    const { explanation } = this.silence;
    if (explanation !== null && this.leader === NONE) {
      throw new RaftError("proposal-dropped", `proposal dropped: ${explanation}`);
    }
    this.proposals.checkRoom(bytes);
  }

  /** Returns the deadline for a request that starts now. */
  deadline(): number {
    return this.settings.clock.now() + this.settings.requestTimeoutMs;
  }

  /** Resolves once the group is not in a joint configuration. */
  async untilNotJoint(signal: AbortSignal | undefined): Promise<void> {
    await this.waits.until(() => this.driver.membership.confState.votersOutgoing.length === 0, {
      deadline: this.deadline(),
      signal,
      expired: () =>
        new RaftError("proposal-uncertain", "the group is still in a joint configuration"),
    });
  }

  /**
   * Chooses a transfer target: a recently active voter with the longest log.
   * @throws RaftError `invalid-config` if there is no other voter or this member is not the leader
   */
  bestSuccessor(): NodeId {
    const { progress } = this.driver.raw.status();
    const others = [...progress].filter(([id, of]) => id !== this.settings.id && !of.isLearner);
    others.sort(([, a], [, b]) => {
      return Number(b.recentActive) - Number(a.recentActive) || b.match - a.match;
    });
    const best = others[0];
    if (best) return best[0];
    throw new RaftError(
      "invalid-config",
      "this member is not the leader, or no other voter can take over",
    );
  }

  setDiskFull(full: boolean): void {
    this.#diskFull = full;
    if (full) this.#handOver();
  }

  #host(): DriverHost {
    return {
      beforeReady: () => {
        this.reads.begin();
        this.queue.flush();
      },
      afterReady: () => this.queue.refuseUnlogged(),
      soft: (state) => this.#setSoft(state),
      readStates: (states) => {
        for (const state of states) this.reads.confirm(state, this.driver.applied);
      },
      proposed: (message) => {
        this.queue.receive(message, this.#diskFull ? "no space left for the log" : null);
      },
      changeLogged: (id) => this.queue.changeLogged(id),
      settled: (id, result) => this.proposals.settle(id, result),
      termBegan: (term) => this.proposals.termBegan(term),
      applied: (index) => {
        this.reads.applied(index);
        if (this.#opened && index >= this.#opened.index) this.#opened.resolve();
      },
      membersChanged: () => {
        this.#setPeers();
        this.#setPace();
        this.#checkWaits();
        this.events.emit("members", this.driver.membership.list());
      },
      restored: (index, term) => {
        const message =
          "outcome unknown: this member was restored from a snapshot while the proposal was pending";
        this.proposals.failAll("proposal-uncertain", message);
        this.events.emit("snapshot", { index, term, source: "received" });
      },
      snapshotTaken: (index, term) => {
        this.#checkWaits();
        this.events.emit("snapshot", { index, term, source: "taken" });
      },
      fatal: (error) => this.#fatal(error),
    };
  }

  #handlers(): TransportHandlers {
    const { snapshots } = this.storage;
    return {
      receive: (messages) => {
        this.silence.received(messages);
        this.#electionPace.received(messages, this.settings.clock.now());
        this.driver.receive(messages);
      },
      unreachable: (id) => this.driver.unreachable(id),
      ended: (id) => {
        if (this.#failure) return;
        this.#succession.ended(id, this.driver.membership.confState.voters);
        this.driver.schedule();
      },
      snapshotSent: (id, ok) => {
        if (this.#failure) return;
        this.driver.raw.reportSnapshot(id, ok);
        this.driver.schedule();
      },
      openSnapshot: (index, from) => snapshots.bytes(index, from),
      snapshotLength: (index, term) => snapshots.receivedLength({ index, term }),
      storeSnapshot: (index, term, chunks, from) =>
        snapshots.receive({ index, term }, chunks, from),
    };
  }

  readonly #tick = (lateMs: number): void => {
    this.settings.metrics?.observe("tick_late_seconds", Math.max(0, lateMs) / 1000);
    const now = this.settings.clock.now();
    try {
      if (this.#electionPace.tick(lateMs, now)) this.driver.raw.tick();
      else this.driver.raw.tickHeartbeat();
      this.#succession.tick();
      this.silence.tick();
    } catch (error) {
      this.driver.fail(error);
      return;
    }
    this.driver.snapshotter.limitReading(this.settings.requestTimeoutMs / 2);
    this.proposals.expire(now, this.driver.snapshotter.reading ? PAUSED_BY_SNAPSHOT : "");
    this.reads.tick(now, READ_RETRY_TICKS);
    this.waits.check(now);
    this.driver.schedule();
  };

  /**
   * A leader without peers sends no heartbeats and holds no elections. Its ticks only enforce request
   * timeouts, so it ticks once per election timeout, which saves most of an idle member's CPU time.
   */
  #setPace(): void {
    if (this.#ticker === null) return;
    const { tickMs, electionTicks } = this.settings;
    const isAlone = this.leads && this.driver.membership.list().length === 1;
    this.#tickEvery(isAlone ? tickMs * electionTicks : tickMs);
  }

  #tickEvery(ms: number): void {
    const ticker = Ticker.of(this.settings.clock, ms);
    if (ticker === this.#ticker) return;
    this.#stopTicking();
    this.#ticker = ticker;
    ticker.add(this.#tick);
  }

  #stopTicking(): void {
    this.#ticker?.remove(this.#tick);
    this.#ticker = null;
  }

  #checkWaits(): void {
    this.waits.check(this.settings.clock.now());
  }

  #setSoft(state: SoftState): void {
    const before = this.#soft;
    this.#soft = state;
    this.#setPace();
    if (state.lead === before.lead) return;
    if (state.lead !== NONE) this.settings.metrics?.count("leader_changes", 1);
    this.silence.leaderChanged(state.lead !== NONE);
    this.reads.restart();
    this.#checkWaits();
    const { term } = this.driver.raw.basicStatus();
    this.events.emit("leader", state.lead, term);
    if (this.#diskFull) this.#handOver();
  }

  #setPeers(): void {
    this.settings.transport.setPeers(this.#peers());
  }

  #peers(): Member[] {
    const { id, members } = this.settings;
    const known = this.driver.membership.list();
    // A joining member has no membership until it receives the log, so use the configured list.
    const all = known.length > 0 ? known : members;
    return all.filter((member) => member.id !== id);
  }

  /** Transfers leadership to the best other voter. Called when the leader's disk is full. */
  #handOver(): void {
    if (!this.leads) return;
    const { voters } = this.driver.membership.confState;
    if (voters.every((id) => id === this.settings.id)) return;
    this.driver.raw.transferLeader(this.bestSuccessor());
    this.driver.schedule();
  }

  #fatal(error: Error): void {
    if (this.#failure) return;
    this.#failure = RaftError.is(error)
      ? error
      : new RaftError(
          "storage-failed",
          `the member stopped after a fatal error: ${error.message}`,
          {
            cause: error,
          },
        );
    this.#stopTicking();
    this.#rejectAll(this.#failure);
    this.#opened?.reject(this.#failure);
    // Close the transport, so that peers detect the failure instead of waiting for a response.
    this.settings.transport[Symbol.asyncDispose]().then(
      () => {},
      () => {},
    );
    this.events.emit("fatal", this.#failure);
  }

  #rejectAll(error: RaftError): void {
    this.queue.clear();
    this.proposals.failAll(error.code, error.message, error);
    this.reads.failAll(error);
    this.waits.failAll(error);
  }
}
