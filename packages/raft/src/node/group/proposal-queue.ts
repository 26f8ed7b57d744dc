import {
  type ConfChange,
  createMessage,
  decodeConfChange,
  type Entry,
  EntryType,
  encodeConfChange,
  type Message,
  MessageType,
  type NodeId,
  RaftError,
  type RawNode,
  Role,
} from "../../index.js";
import { idOf, refusalOf, refusedIn } from "../transport/refusal.js";
import { decodeChangeContext } from "./membership.js";
import type { ProposalId, Proposals } from "./proposals.js";

/** Bytes of proposals in one message to the core or the leader. */
const BATCH_BYTES = 1024 * 1024;

const OVERTAKEN = "another membership change was applied first";

/** The queue's interface to its member. */
export interface ProposalPort {
  /** Sends a message to a peer in the next turn. */
  readonly send: (message: Message) => void;
  /** Index of the last change of membership that was applied. */
  readonly membersChangedAt: () => number;
}

/** A proposal waiting for the next flush. */
interface Queued {
  readonly id: ProposalId;
  readonly type: EntryType;
  readonly data: Uint8Array;
  /**
   * Null if it may be forwarded. Otherwise the term in which this member must lead, or 0 for any.
   */
  readonly leaderTerm: number | null;
}

/**
 * Batches each turn's proposals into as few core messages as possible.
 *
 * A forwarded message names a term in `logTerm`, and only the leader of that term appends it. Once
 * a later term begins, the proposer thus knows that any proposal not yet applied is lost. A leader
 * that rejects proposals replies with their IDs.
 */
export class ProposalQueue {
  readonly #id: NodeId;
  readonly #raw: RawNode;
  readonly #waiting: Proposals;
  readonly #port: ProposalPort;
  #queue: Queued[] = [];
  /** Membership changes stepped as the leader of `term` that have not yet appeared in the log. */
  #changes: { readonly id: ProposalId; readonly term: number }[] = [];

  constructor(id: NodeId, raw: RawNode, waiting: Proposals, port: ProposalPort) {
    this.#id = id;
    this.#raw = raw;
    this.#waiting = waiting;
    this.#port = port;
  }

  add(id: ProposalId, data: Uint8Array, leaderTerm: number | null): void {
    this.#queue.push({ id, type: EntryType.Normal, data, leaderTerm });
  }

  change(id: ProposalId, change: ConfChange): void {
    const data = encodeConfChange(change);
    this.#queue.push({ id, type: EntryType.ConfChangeV2, data, leaderTerm: null });
  }

  /**
   * Handles proposals forwarded by a peer, or a peer's rejection of this member's proposals. If
   * `refusal` is set, forwarded proposals are rejected with that reason.
   */
  receive(message: Message, refusal: string | null): void {
    if (message.reject) {
      const { ids, why } = refusedIn(message);
      for (const id of ids) this.#waiting.fail(id, droppedError(`member ${message.from}: ${why}`));
      return;
    }
    const { role, term } = this.#raw.basicStatus();
    const ours = role === Role.Leader && term === message.logTerm;
    const why = ours ? refusal : `the member is not the leader in term ${message.logTerm}`;
    const late = why === null ? message.entries.filter((entry) => this.#isOvertaken(entry)) : [];
    if (late.length > 0) this.#refuse(message.from, late.map(idOf), OVERTAKEN);
    const entries = message.entries.filter((entry) => !late.includes(entry));
    if (entries.length === 0) return;
    const error = why === null ? this.#tryStep({ ...message, entries }) : droppedError(why);
    if (error) this.#refuse(message.from, entries.map(idOf), error.message);
    else {
      const changes = entries.filter(({ type }) => type !== EntryType.Normal);
      for (const change of changes) this.#changes.push({ id: idOf(change), term });
    }
  }

  /** Records that a membership change reached the log. */
  changeLogged({ origin, epoch, sequence }: ProposalId): void {
    this.#changes = this.#changes.filter(
      ({ id }) => id.sequence !== sequence || id.epoch !== epoch || id.origin !== origin,
    );
  }

  /**
   * Rejects membership changes that did not reach the log. The core silently replaces a change that
   * it refuses with an empty entry.
   */
  refuseUnlogged(): void {
    if (this.#changes.length === 0) return;
    const { role, term: now } = this.#raw.basicStatus();
    for (const { id, term } of this.#changes.splice(0)) {
      // A new leader may have overwritten the change after it was sent to peers but before it was
      // written here. The outcome is known only when the new term begins.
      if (role !== Role.Leader || term !== now) continue;
      this.#refuse(
        id.origin,
        [id],
        "another membership change is in progress, or this change is invalid",
      );
    }
  }

  flush(): void {
    if (this.#queue.length === 0) return;
    const { role, term } = this.#raw.basicStatus();
    const leads = role === Role.Leader;
    let batch: Queued[] = [];
    let bytes = 0;
    for (const queued of this.#queue.splice(0)) {
      const { leaderTerm, id, data } = queued;
      if (leaderTerm !== null && (!leads || (leaderTerm !== 0 && leaderTerm !== term))) {
        this.#waiting.fail(id, droppedError("this member is not the leader in the requested term"));
        continue;
      }
      if (leads && this.#isOvertaken(queued)) {
        this.#waiting.fail(id, droppedError(OVERTAKEN));
        continue;
      }
      if (bytes + data.length > BATCH_BYTES && batch.length > 0) {
        this.#step(batch, term, leads);
        batch = [];
        bytes = 0;
      }
      batch.push(queued);
      bytes += data.length;
    }
    if (batch.length > 0) this.#step(batch, term, leads);
  }

  clear(): void {
    this.#queue = [];
    this.#changes = [];
  }

  /**
   * True if a membership change was applied after this one's `asOf`. Only the leader can check
   * this, before appending. The core itself rejects a change while another is logged but unapplied.
   */
  #isOvertaken({ type, data }: Pick<Entry, "type" | "data">): boolean {
    if (type === EntryType.Normal) return false;
    const { asOf } = decodeChangeContext(decodeConfChange(data, type).context);
    return this.#port.membersChangedAt() > asOf;
  }

  #step(batch: readonly Queued[], term: number, leads: boolean): void {
    const entries = batch.map(({ type, data }): Entry => ({ term: 0, index: 0, type, data }));
    const fields = { type: MessageType.Prop, from: this.#id, logTerm: term, entries };
    const error = this.#tryStep(createMessage(fields));
    for (const { id, type } of batch) {
      if (error) this.#waiting.fail(id, error);
      else this.#waiting.bind(id, term);
      if (!error && leads && type !== EntryType.Normal) this.#changes.push({ id, term });
    }
  }

  /** Steps a proposal message, all or nothing. Returns the error if it was dropped. */
  #tryStep(message: Message): RaftError | null {
    try {
      this.#raw.step(message);
      return null;
    } catch (error) {
      if (RaftError.is(error) && error.code === "proposal-dropped") return error;
      throw error;
    }
  }

  #refuse(origin: NodeId, ids: readonly ProposalId[], why: string): void {
    if (origin !== this.#id) this.#port.send(refusalOf(this.#id, origin, ids, why));
    else for (const id of ids) this.#waiting.fail(id, droppedError(why));
  }
}

function droppedError(why: string): RaftError {
  return new RaftError("proposal-dropped", why);
}
