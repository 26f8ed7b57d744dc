import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { CONFIG } from "../known-options.js";
import { type ConfChangeEntryType, encodeConfChange } from "./conf-change/codec.js";
import { applyConfChange } from "./conf-change/membership.js";
import { type Config, resolveConfig } from "./config.js";
import { RaftError } from "./errors.js";
import { fail } from "./invariant.js";
import { entriesSize, NO_DATA, NO_ENTRIES } from "./log/entry.js";
import {
  draft,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  isStorageResponse,
} from "./message.js";
import { Raft } from "./raft.js";
import {
  needsStorageAppend,
  needsStorageAppendResponse,
  storageAppend,
  storageAppendResponse,
  storageApply,
  storageApplyResponse,
} from "./ready/storage-messages.js";
import { type BasicStatus, basicStatusOf, type Status, statusOf } from "./status.js";
import { step } from "./step/step.js";
import { tick, tickHeartbeat } from "./step/tick.js";
import { checkMessage } from "./step/validate.js";
import {
  type ConfChange,
  type ConfState,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  NONE,
  type NodeId,
  type ReadState,
  type Ready,
  type Role,
} from "./types.js";

const NO_READ_STATES: readonly ReadState[] = Object.freeze([]);

/**
 * One Raft member as a pure state machine, following etcd-io/raft. `tick`, `step` and `propose` are
 * its inputs, and `ready` is its output. It does no I/O and has no timers or clock, so equal calls
 * give equal results.
 *
 * While `hasReady()` is true, call `ready()` and persist its `hardState`, `entries` and `snapshot`.
 * Then send `messages`, apply `committedEntries` (configuration changes with `applyConfChange`) and
 * call `advance()`. Calls are not reentrant.
 *
 * @example
 * ```ts
 * node.tick();
 * while (node.hasReady()) {
 *   const ready = node.ready();
 *   if (ready.hardState) storage.setHardState(ready.hardState);
 *   if (ready.snapshot) storage.applySnapshot(ready.snapshot);
 *   storage.append(ready.entries);
 *   for (const message of ready.messages) network.send(message);
 *   for (const entry of ready.committedEntries) apply(entry);
 *   node.advance();
 * }
 * ```
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #async: boolean;
  #previousLead: NodeId;
  #previousRole: Role;
  #previousHardState: HardState;
  /** Messages to this member from the last Ready, which `advance` delivers in order. */
  #stepsOnAdvance: Message[] = [];

  /** Starts from the contents of storage. Throws `invalid-config`. */
  constructor(config: Config) {
    warnOfUnknownOptions("new RawNode", config, CONFIG);
    const raft = new Raft(resolveConfig(config));
    this.#raft = raft;
    this.#async = raft.config.asyncStorageWrites;
    this.#previousLead = raft.lead;
    this.#previousRole = raft.role;
    this.#previousHardState = this.#hardState();
  }

  /** Advances the logical clock by one tick. */
  tick(): void {
    tick(this.#raft);
  }

  /**
   * Replaces a {@link tick} to lengthen the election timeout: only a leader's heartbeat timer advances.
   * Leases depend on the clock, so this is an ordinary tick unless `Config.readOnly` is `safe`.
   */
  tickHeartbeat(): void {
    if (this.#raft.config.readOnly === "safe") tickHeartbeat(this.#raft);
    else tick(this.#raft);
  }

  /** Replaces `Config.priority` from the next election on. Throws `invalid-config`. */
  setPriority(priority: number): void {
    if (!Number.isSafeInteger(priority)) {
      throw new RaftError("invalid-config", `priority must be a safe integer, not ${priority}`);
    }
    this.#raft.priority = priority;
  }

  /** Starts an election. Does nothing if this member is the leader or is not eligible. */
  campaign(): void {
    step(this.#raft, draft(MessageType.Hup, NONE));
  }

  /**
   * Proposes data, forwarding it to the leader if necessary. Only the committed entries show
   * whether it succeeded. Do not modify the bytes afterwards. Throws `proposal-dropped`.
   */
  propose(data: Uint8Array): void {
    const message = draft(MessageType.Prop, NONE);
    message.from = this.#raft.id;
    message.entries = [{ term: 0, index: 0, type: EntryType.Normal, data }];
    step(this.#raft, message);
  }

  /**
   * Proposes a membership change. If it is invalid or another may be pending, an empty entry is
   * appended instead. `entryType` selects the V1 encoding. Throws `proposal-dropped`, or
   * `invalid-config` if V1 cannot represent the change.
   */
  proposeConfChange(
    change: ConfChange,
    entryType: ConfChangeEntryType = EntryType.ConfChangeV2,
  ): void {
    const message = draft(MessageType.Prop, NONE);
    const data = encodeConfChange(change, entryType);
    message.entries = [{ term: 0, index: 0, type: entryType, data }];
    step(this.#raft, message);
  }

  /**
   * Applies a committed configuration change and returns the configuration for the next snapshot.
   * Call it in log order. Pass the entry's `index`, so that the change is skipped if a newly
   * received snapshot includes it. Throws `invalid-config` for an invalid change, which is possible
   * only with `disableConfChangeValidation`.
   */
  applyConfChange(change: ConfChange, index: number = Number.POSITIVE_INFINITY): ConfState {
    return applyConfChange(this.#raft, change, index);
  }

  /**
   * Processes a message from a peer or a storage thread. The caller must have verified the sender.
   * It throws without side effects in these cases:
   *
   * - `step-local-message`: the type must not arrive over the network.
   * - `step-peer-not-found`: a response came from a non-member.
   * - `invalid-message`: the message violates the protocol.
   * - `diverged`: the message contradicts this member's log.
   * - `proposal-dropped`: a forwarded proposal was rejected.
   */
  step(message: Message): void {
    const { type, from } = message;
    if (isLocalTarget(from) ? !isStorageResponse(type) : isLocalMessage(type)) {
      throw new RaftError("step-local-message", `cannot step local message ${type} from ${from}`);
    }
    if (!isLocalTarget(from)) {
      checkMessage(message, this.#raft.id);
      if (isResponseMessage(type) && this.#raft.tracker.get(from) === undefined) {
        throw new RaftError("step-peer-not-found", `response from ${from}, which is not a member`);
      }
    }
    step(this.#raft, message);
  }

  /** Returns true if `ready` has work. */
  hasReady(): boolean {
    const raft = this.#raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      raft.log.unstable.hasNextEntries() ||
      raft.log.hasNextCommitted(!this.#async) ||
      raft.readStates.length > 0 ||
      raft.lead !== this.#previousLead ||
      raft.role !== this.#previousRole ||
      this.#hardStateChanged() ||
      raft.log.unstable.nextSnapshot() !== null
    );
  }

  /**
   * Returns the pending work, which must be done exactly once. Without `asyncStorageWrites`, call
   * `advance` before the next call. With it, process the messages to `LOCAL_APPEND_THREAD` and
   * `LOCAL_APPLY_THREAD` in order, then deliver their `responses` (local ones with `step`).
   */
  ready(): Ready {
    if (this.#stepsOnAdvance.length > 0) fail("ready was called twice without advance");
    const raft = this.#raft;
    const allowUnstable = !this.#async;
    const softStateChanged = raft.lead !== this.#previousLead || raft.role !== this.#previousRole;
    const hardState = this.#hardStateChanged() ? this.#hardState() : null;
    const entries = raft.log.unstable.hasNextEntries()
      ? raft.log.unstable.nextEntries()
      : NO_ENTRIES;
    const committedEntries = raft.log.hasNextCommitted(allowUnstable)
      ? raft.log.nextCommitted(allowUnstable)
      : NO_ENTRIES;
    const ready = {
      softState: softStateChanged ? { lead: raft.lead, role: raft.role } : null,
      hardState,
      readStates: raft.readStates.length > 0 ? raft.readStates : NO_READ_STATES,
      entries,
      snapshot: raft.log.unstable.nextSnapshot(),
      committedEntries,
      messages: raft.messages,
      mustSync:
        entries.length > 0 ||
        raft.vote !== this.#previousHardState.vote ||
        raft.term !== this.#previousHardState.term,
    };
    if (this.#async) this.#queueStorageWork(ready);
    else this.#queueAcknowledgements(ready);
    this.#accept(ready);
    return ready;
  }

  #queueStorageWork(ready: Ready & { messages: Message[] }): void {
    if (needsStorageAppend(this.#raft, ready)) {
      ready.messages.push(storageAppend(this.#raft, ready));
    }
    if (ready.committedEntries.length > 0) {
      ready.messages.push(storageApply(this.#raft, ready.committedEntries));
    }
  }

  #queueAcknowledgements(ready: Ready & { messages: Message[] }): void {
    const raft = this.#raft;
    for (const message of raft.messagesAfterAppend) {
      if (message.to === raft.id) this.#stepsOnAdvance.push(message);
      else ready.messages.push(message);
    }
    if (needsStorageAppendResponse(raft, ready)) {
      this.#stepsOnAdvance.push(storageAppendResponse(raft, ready));
    }
    if (ready.committedEntries.length > 0) {
      this.#stepsOnAdvance.push(storageApplyResponse(raft, ready.committedEntries));
    }
  }

  #accept(ready: Ready): void {
    const raft = this.#raft;
    this.#previousLead = raft.lead;
    this.#previousRole = raft.role;
    if (ready.hardState !== null) this.#previousHardState = ready.hardState;
    if (ready.readStates.length > 0) raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const last = ready.committedEntries[ready.committedEntries.length - 1];
    if (last !== undefined) {
      raft.log.acceptApplying(last.index, entriesSize(ready.committedEntries), !this.#async);
    }
  }

  /**
   * Reports that the last Ready was persisted, sent and applied. Not used with
   * `asyncStorageWrites`.
   */
  advance(): void {
    if (this.#async) fail("advance was called with asyncStorageWrites");
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    for (const message of steps) step(this.#raft, message);
  }

  /** Returns the full status. On a leader, it allocates an object per member. */
  status(): Status {
    return statusOf(this.#raft);
  }

  /** The part of `status` that is cheap enough for every turn of a loop. */
  basicStatus(): BasicStatus {
    return basicStatusOf(this.#raft);
  }

  /**
   * The term of the entry at `index` in this member's log, durable or not; −1 when it is not there
   * or was compacted away.
   */
  logTerm(index: number): number {
    return this.#raft.log.term(index);
  }

  /** Reports a failed delivery to `id`. The leader goes back to probing that member. */
  reportUnreachable(id: NodeId): void {
    const message = draft(MessageType.Unreachable, NONE);
    message.from = id;
    step(this.#raft, message);
  }

  /** Reports the outcome of sending a snapshot to `id`. Required after every snapshot message. */
  reportSnapshot(id: NodeId, ok: boolean): void {
    const message = draft(MessageType.SnapStatus, NONE);
    message.from = id;
    message.reject = !ok;
    step(this.#raft, message);
  }

  /** Requests a leadership transfer to `id`. Proposals are dropped until it completes or fails. */
  transferLeader(id: NodeId): void {
    const message = draft(MessageType.TransferLeader, NONE);
    message.from = id;
    step(this.#raft, message);
  }

  /**
   * Makes a follower forget a leader that is known to be gone, so that it grants votes before its
   * election timeout. Does nothing on a leader or with lease-based reads.
   */
  forgetLeader(): void {
    step(this.#raft, draft(MessageType.ForgetLeader, NONE));
  }

  /**
   * Requests a linearizable read. A later Ready has a `ReadState` with this context; serve the read
   * once its index is applied. Without a leader, or if messages are lost, none arrives, so retry
   * after a timeout.
   */
  readIndex(context: Uint8Array): void {
    const message = draft(MessageType.ReadIndex, NONE);
    const data = context.length === 0 ? NO_DATA : context;
    message.entries = [{ term: 0, index: 0, type: EntryType.Normal, data }];
    step(this.#raft, message);
  }

  /**
   * Overrides the randomized election timeout, in ticks, until the next change of role or term. For
   * tests that need a specific member to campaign first.
   */
  setElectionTimeout(ticks: number): void {
    this.#raft.randomizedElectionTimeout = ticks;
  }

  #hardState(): HardState {
    const { term, vote, log } = this.#raft;
    return { term, vote, commit: log.committed };
  }

  #hardStateChanged(): boolean {
    const previous = this.#previousHardState;
    const raft = this.#raft;
    return (
      raft.term !== previous.term ||
      raft.vote !== previous.vote ||
      raft.log.committed !== previous.commit
    );
  }
}
