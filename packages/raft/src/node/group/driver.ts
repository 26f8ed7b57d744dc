import {
  decodeConfChange,
  type Entry,
  EntryType,
  type HardState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  type NodeId,
  RaftError,
  type RaftErrorCode,
  type RawNode,
  type ReadState,
  type Ready,
  type SoftState,
} from "../../index.js";
import { RoundTrips } from "../metrics/round-trips.js";
import type { RaftMetrics } from "../metrics/types.js";
import { Snapshotter } from "../snapshot/snapshotter.js";
import type { OpenedStorage } from "../storage/storage.js";
import type { Clock, Codec, StateMachine, Transport } from "../types.js";
import { Applier, type ApplierHost } from "./applier.js";
import { membersOf } from "./members.js";
import { decodeChangeContext, type Membership } from "./membership.js";
import type { ProposalId } from "./proposals.js";
import { Turns } from "./turns.js";

/** Callbacks from the driver to the group. */
export interface DriverHost extends ApplierHost {
  /** Called at the start of a turn. This is the last chance to step proposals and reads. */
  beforeReady(): void;
  /** Called after all of the turn's Ready output has been dispatched. */
  afterReady(): void;
  soft(state: SoftState): void;
  readStates(states: readonly ReadState[]): void;
  /** Called for proposals forwarded by a peer, or a peer's rejection of forwarded proposals. */
  proposed(message: Message): void;
  /** A membership change entered this member's log. */
  changeLogged(id: ProposalId): void;
  applied(index: number): void;
  /** Called when a snapshot replaced the state, so that entries were skipped. */
  restored(index: number, term: number): void;
  /** This member's own snapshot is durable. */
  snapshotTaken(index: number, term: number): void;
  fatal(error: Error): void;
}

export interface DriverOptions<Command, Result> {
  readonly id: NodeId;
  readonly raw: RawNode;
  readonly storage: OpenedStorage;
  readonly transport: Transport;
  readonly stateMachine: StateMachine<Command, Result>;
  readonly codec: Codec<Command>;
  readonly clock: Clock;
  readonly snapshotEntries: number;
  readonly snapshotBytes: number;
  readonly keepEntries: number;
  readonly snapshotRetryMs: number;
  readonly metrics: RaftMetrics | undefined;
  readonly host: DriverHost;
}

/**
 * Drives the core in turns. Each turn runs in one event loop iteration: it batches all input, takes
 * the core's Ready and starts that work.
 *
 * Storage is asynchronous (`asyncStorageWrites`), so the leader's appends, heartbeats and reads
 * continue during an fsync. Messages that depend on an fsync are never sent early, because the core
 * attaches them to the storage message.
 */
export class Driver<Command, Result> {
  readonly raw: RawNode;
  readonly snapshotter: Snapshotter;
  readonly #options: DriverOptions<Command, Result>;
  readonly #host: DriverHost;
  readonly #applier: Applier<Command, Result>;
  readonly #turns: Turns;
  readonly #metrics: RaftMetrics | undefined;
  readonly #roundTrips: RoundTrips | null;
  #outbox: Message[] = [];
  readonly #toApply: Message[] = [];
  /** Storage work queued behind a snapshot restore. Null if no restore is in progress. */
  #held: { message: Message; sync: boolean }[] | null = null;
  #restoring: Promise<void> | null = null;
  #scheduled = false;
  #lingered = false;
  #stopped = false;

  constructor(options: DriverOptions<Command, Result>) {
    this.#options = options;
    this.#host = options.host;
    this.#turns = Turns.of(options.clock);
    this.#metrics = options.metrics;
    this.#roundTrips = options.metrics ? new RoundTrips(options.metrics) : null;
    this.raw = options.raw;
    const { snapshot, log, memory, snapshots, marks } = options.storage;
    this.#applier = new Applier({
      raw: options.raw,
      codec: options.codec,
      stateMachine: options.stateMachine,
      host: options.host,
      now: () => options.clock.now(),
      onApplied: (entries, ms) => {
        this.#metrics?.count("entries_applied", entries);
        this.#measure("apply", entries, ms);
      },
    });
    if (snapshot) {
      const { index, term } = snapshot.metadata;
      this.#applier.at = { index, term };
      this.membership.reset(membersOf(snapshot), snapshot.metadata);
    }
    this.snapshotter = new Snapshotter(
      {
        log,
        memory,
        store: snapshots,
        stateMachine: options.stateMachine,
        entries: options.snapshotEntries,
        bytes: options.snapshotBytes,
        keepEntries: options.keepEntries,
        clock: options.clock,
        retryMs: options.snapshotRetryMs,
        marks,
        onTaken: ({ index, term }, ms) => {
          this.#metrics?.observe("snapshot_save_seconds", ms / 1000);
          this.#host.snapshotTaken(index, term);
          this.schedule();
        },
        onRead: () => this.schedule(),
        onNotTaken: () => this.#metrics?.count("snapshots_failed", 1),
        onFailure: (error) => this.fail(error),
      },
      this.applied,
    );
    memory.onWanted = () => this.snapshotter.want();
    snapshots.onUnreadable = (error) => this.fail(error);
  }

  get applied(): number {
    return this.#applier.at.index;
  }

  get membership(): Membership {
    return this.#applier.membership;
  }

  /** Schedules a turn. All calls before it runs share that turn. */
  schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#turns.add(this.#turn);
  }

  /** Steps messages from a peer. */
  receive(messages: readonly Message[]): void {
    if (this.#stopped) return;
    this.#roundTrips?.received(messages, this.#options.clock.now());
    try {
      for (const message of messages) {
        if (message.type === MessageType.Prop) this.#host.proposed(message);
        else this.#step(message);
      }
    } catch (error) {
      this.fail(error);
    }
    this.schedule();
  }

  /** Reports that the last messages to a peer were lost. */
  unreachable(id: NodeId): void {
    if (this.#stopped) return;
    this.#roundTrips?.lost(id);
    this.raw.reportUnreachable(id);
    this.schedule();
  }

  /** Queues a message that does not come from the core, to be sent in the next turn. */
  send(message: Message): void {
    this.#outbox.push(message);
    this.schedule();
  }

  /** Stops starting new work, and resolves when running work has finished. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#options.storage.log.close();
    await this.#restoring;
    await this.snapshotter.stop();
  }

  fail(error: unknown): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#host.fatal(error instanceof Error ? error : new Error(String(error)));
  }

  readonly #turn = (until: number): void => {
    this.#scheduled = false;
    if (this.#stopped) return;
    try {
      this.#host.beforeReady();
      while (this.raw.hasReady()) this.#take(this.raw.ready());
      this.#send();
      this.#host.afterReady();
      this.#applySome(until);
      // The core may have requested a snapshot mid-batch, or one became due while another was being
      // written. The state machine is idle here.
      this.#maybeSnapshot();
    } catch (error) {
      this.fail(error);
    }
  };

  #take(ready: Ready): void {
    if (ready.softState) this.#host.soft(ready.softState);
    if (ready.readStates.length > 0) this.#host.readStates(ready.readStates);
    const alone = this.#outbox.length === 0 && ready.messages.every(isLocal);
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_THREAD) this.#persist(message, ready.mustSync, alone);
      else if (message.to === LOCAL_APPLY_THREAD) this.#toApply.push(message);
      else this.#outbox.push(message);
    }
  }

  #send(): void {
    if (this.#outbox.length === 0) return;
    this.#lingered = !this.#lingered && this.#hasOnlyCommitUpdates();
    if (this.#lingered) {
      this.schedule();
      return;
    }
    const messages = this.#outbox;
    this.#outbox = [];
    this.#roundTrips?.sent(messages, this.#options.clock.now());
    this.#options.transport.send(messages);
  }

  /**
   * True if the outbox has only commit index updates and this turn applies the committed entries.
   * Their proposers often propose again immediately. Delaying by one turn lets the update share
   * those appends, which halves the number of messages.
   */
  #hasOnlyCommitUpdates(): boolean {
    if (this.#toApply.length === 0) return false;
    // Never delay a membership change: once a removal is applied here, the removed member gets no
    // more messages, so it must be notified first.
    const isChange = ({ type }: Entry): boolean => type !== EntryType.Normal;
    if (this.#toApply.some(({ entries }) => entries.some(isChange))) return false;
    return this.#outbox.every(({ type, entries }) => {
      return type === MessageType.App && entries.length === 0;
    });
  }

  #step(message: Message): void {
    try {
      this.raw.step(message);
    } catch (error) {
      if (!RaftError.is(error) || !HARMLESS.has(error.code)) this.fail(error);
      else this.#metrics?.count("messages_refused", 1, { peer: message.from });
    }
  }

  /**
   * Delivers the responses to finished storage work: local ones now, remote ones in the next turn.
   */
  #deliver(responses: readonly Message[]): void {
    for (const message of responses) {
      if (message.to === this.#options.id) this.#step(message);
      else this.#outbox.push(message);
    }
    this.schedule();
  }

  /** `alone` is true if the turn has no outgoing messages that a blocking fsync would delay. */
  #persist(message: Message, sync: boolean, alone = false): void {
    if (this.#held) {
      this.#held.push({ message, sync });
      return;
    }
    for (const entry of message.entries) {
      if (entry.type !== EntryType.Normal) this.#announceChange(entry);
    }
    if (message.snapshot) {
      this.#held = [];
      this.#restoring = this.#restore(message).catch((error: unknown) => this.fail(error));
      return;
    }
    const { entries } = message;
    const hardState = hardStateOf(message);
    const record = { entries, hardState, sync, alone: alone && entries.length === 1 };
    const begun = this.#options.clock.now();
    this.#options.storage.log.append(record).then(
      () => {
        const { length } = message.entries;
        if (length > 0) this.#measure("log_append", length, this.#options.clock.now() - begun);
        this.#persisted(message);
      },
      (error: unknown) => this.fail(error),
    );
  }

  #persisted(message: Message): void {
    if (this.#stopped) return;
    try {
      const { memory } = this.#options.storage;
      if (message.entries.length > 0) memory.append(message.entries);
      const hardState = hardStateOf(message);
      if (hardState) memory.setHardState(hardState);
      this.#deliver(message.responses);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Replaces the log and state with the leader's snapshot, whose file has already been received.
   */
  async #restore(message: Message): Promise<void> {
    const snapshot = message.snapshot!;
    const { index, term } = snapshot.metadata;
    const { log, memory, snapshots } = this.#options.storage;
    const { entries } = message;
    if (this.snapshotter.reading) await this.snapshotter.reading;
    if (this.#stopped) return;
    this.#applySome(Number.POSITIVE_INFINITY);
    await log.append({
      snapshot: { index, term },
      restart: true,
      entries,
      hardState: hardStateOf(message),
      sync: true,
    });
    memory.applySnapshot(snapshot);
    const members = membersOf(snapshot);
    const at = { index, term };
    await snapshots.restore(at, (state, open) =>
      this.#options.stateMachine.restore(state, at, open),
    );
    if (this.#stopped) return;
    this.#applier.at = { index, term };
    this.membership.reset(members, snapshot.metadata);
    const released = this.snapshotter.received({ index, term });
    this.#host.membersChanged();
    this.#host.restored(index, term);
    this.#persisted({ ...message, snapshot: null });
    const held = this.#held ?? [];
    this.#held = null;
    for (const one of held) this.#persist(one.message, one.sync);
    this.#host.applied(index);
    await released;
  }

  #announceChange(entry: Entry): void {
    const { id } = decodeChangeContext(decodeConfChange(entry.data, entry.type).context);
    if (id) this.#host.changeLogged(id);
  }

  #applySome(until: number): void {
    while (this.#canApply) {
      this.#apply(this.#toApply.shift()!);
      if (this.#options.clock.now() >= until) break;
    }
    if (this.#canApply) this.schedule();
  }

  get #canApply(): boolean {
    return this.#toApply.length > 0 && this.snapshotter.reading === null;
  }

  #apply(message: Message): void {
    const { id, storage } = this.#options;
    const wasMember = this.membership.get(id) !== undefined;
    const bytes = this.#applier.apply(message.entries);
    if (wasMember && this.membership.get(id) === undefined) {
      // A removed member gets no more entries, so no later write would persist this commit index.
      storage.log.append({ sync: true }).catch((error: unknown) => this.fail(error));
    }
    this.#deliver(message.responses);
    this.#host.applied(this.applied);
    this.snapshotter.count(this.applied, bytes);
    this.#maybeSnapshot();
  }

  #measure(what: "apply" | "log_append", entries: number, ms: number): void {
    this.#metrics?.observe(`${what}_seconds`, ms / 1000);
    this.#metrics?.observe(`${what}_entries`, entries);
  }

  #maybeSnapshot(): void {
    if (this.#held || this.#stopped) return;
    const { index, term } = this.#applier.at;
    // After a restart, replay all committed entries first, so that the snapshot covers them.
    if (index < this.#options.storage.hardState.commit) return;
    this.snapshotter.maybe(index, () => {
      const { confState } = this.membership;
      return { index, term, confState, members: this.membership.list() };
    });
  }
}

/**
 * Errors after which the core can continue: the message came from a removed peer or violates the
 * protocol. `diverged` is not listed because it is fatal.
 */
const HARMLESS: ReadonlySet<RaftErrorCode> = new Set(["step-peer-not-found", "invalid-message"]);

function isLocal({ to }: Message): boolean {
  return to === LOCAL_APPEND_THREAD || to === LOCAL_APPLY_THREAD;
}

/** Extracts a storage message's hard state. All zeros means that it has none. */
function hardStateOf({ term, vote, commit }: Message): HardState | null {
  return term === 0 && vote === 0 && commit === 0 ? null : { term, vote, commit };
}
