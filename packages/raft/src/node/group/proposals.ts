import { randomInt } from "node:crypto";
import { type NodeId, RaftError, type RaftErrorCode } from "../../index.js";
import type { RaftMetrics } from "../metrics/types.js";
import { getUint64, setUint64 } from "../wal/frame.js";

/** Identifies a proposal, so that its waiter can be found when the entry is applied. */
export interface ProposalId {
  readonly origin: NodeId;
  /**
   * Random per start, so that a restarted member never mistakes an old entry for a new proposal.
   */
  readonly epoch: number;
  readonly sequence: number;
}

/*
 * On the log: u8 kind, 7 bytes zero (room for flags), u64 origin, u64 epoch, u64 sequence,
 * then the command's own bytes. Little-endian.
 */
const HEADER = 32;
const KIND_COMMAND = 1;

/** Prefixes a command with its envelope header, in a buffer allocated by `take`. */
export function wrapCommand(
  id: ProposalId,
  command: Uint8Array,
  take: (length: number) => Uint8Array = (length) => new Uint8Array(length),
): Uint8Array {
  const bytes = take(HEADER + command.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER);
  bytes[0] = KIND_COMMAND;
  setUint64(view, 8, id.origin);
  setUint64(view, 16, id.epoch);
  setUint64(view, 24, id.sequence);
  bytes.set(command, HEADER);
  return bytes;
}

/**
 * Parses an envelope. The command is a view of `data`. An unknown kind throws, because applying
 * must stop there.
 */
export function unwrapCommand(
  data: Uint8Array,
  index: number,
): { id: ProposalId; command: Uint8Array } {
  if (data.length < HEADER || data[0] !== KIND_COMMAND) {
    const kind = `entry ${index} is of kind ${data[0]}`;
    throw new RaftError("corrupt", `${kind}, which this version cannot apply`);
  }
  const view = new DataView(data.buffer, data.byteOffset, HEADER);
  const id = {
    origin: getUint64(view, 8),
    epoch: getUint64(view, 16),
    sequence: getUint64(view, 24),
  };
  return { id, command: data.subarray(HEADER) };
}

interface Waiter {
  /** The size counted against the pending bytes limit. */
  readonly bytes: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly deadline: number;
  /** The only term in which it can be appended, locally or by the leader. 0 while still queued. */
  term: number;
  release: (() => void) | null;
}

/** Limits on a member's pending proposals. */
export interface ProposalBounds {
  readonly count: number;
  readonly bytes: number;
}

/** The proposals of this member that wait for their entry to be applied. */
export class Proposals {
  readonly #origin: NodeId;
  readonly #bounds: ProposalBounds;
  readonly #metrics: RaftMetrics | undefined;
  readonly #epoch: number = randomInt(2 ** 47);
  /** In deadline order, because all proposals have the same timeout. */
  readonly #waiters: Map<number, Waiter> = new Map();
  #sequence = 0;
  #bytes = 0;

  constructor(origin: NodeId, bounds: ProposalBounds, metrics: RaftMetrics | undefined) {
    this.#origin = origin;
    this.#bounds = bounds;
    this.#metrics = metrics;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Total size of the pending proposals. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @throws RaftError `proposal-dropped` if another proposal of `bytes` would exceed a limit */
  checkRoom(bytes: number): void {
    const { count, bytes: most } = this.#bounds;
    if (this.#waiters.size >= count) {
      this.#metrics?.count("proposals_dropped", 1);
      throw new RaftError(
        "proposal-dropped",
        `too many pending proposals: maxPendingProposals is ${count}`,
      );
    }
    // Accept an oversized proposal if nothing is pending, or it could never be accepted.
    if (this.#bytes > 0 && this.#bytes + bytes > most) {
      this.#metrics?.count("proposals_dropped", 1);
      const message = `too much pending data: ${this.#bytes} bytes, and maxPendingBytes is ${most}`;
      throw new RaftError("proposal-dropped", message);
    }
  }

  /**
   * Registers a proposal and returns its ID and result. `bytes` is the size passed to `checkRoom`.
   */
  open<T>(
    bytes: number,
    deadline: number,
    signal: AbortSignal | undefined,
  ): { id: ProposalId; result: Promise<T> } {
    const sequence = ++this.#sequence;
    const id = { origin: this.#origin, epoch: this.#epoch, sequence };
    const result = new Promise<T>((resolve, reject) => {
      this.#bytes += bytes;
      const waiter: Waiter = {
        bytes,
        resolve: resolve as (result: unknown) => void,
        reject,
        deadline,
        term: 0,
        release: null,
      };
      this.#waiters.set(sequence, waiter);
      if (!signal) return;
      const abort = (): void => {
        const cause = { cause: signal.reason };
        this.fail(id, new RaftError("proposal-uncertain", "the call was aborted", cause));
      };
      signal.addEventListener("abort", abort, { once: true });
      waiter.release = () => signal.removeEventListener("abort", abort);
    });
    return { id, result };
  }

  /** Records that the proposal was appended in `term`, or forwarded to that term's leader. */
  bind(id: ProposalId, term: number): void {
    const waiter = this.#waiters.get(id.sequence);
    if (waiter) waiter.term = term;
  }

  /** Resolves a proposal whose entry was applied. Ignores other members' proposals. */
  settle(id: ProposalId, result: unknown): void {
    if (!this.#isOwn(id)) return;
    const waiter = this.#take(id.sequence);
    if (!waiter) return;
    this.#metrics?.count("proposals_committed", 1);
    waiter.resolve(result);
  }

  fail(id: ProposalId, error: RaftError): void {
    if (this.#isOwn(id)) this.#reject(id.sequence, error);
  }

  /**
   * Called when the first entry of `term` is applied. Rejects pending proposals from earlier terms,
   * which can no longer be committed.
   */
  termBegan(term: number): void {
    for (const [sequence, waiter] of this.#waiters) {
      if (waiter.term === 0 || waiter.term >= term) continue;
      const message = `lost: the leader of term ${waiter.term} was replaced before it was committed`;
      this.#reject(sequence, new RaftError("proposal-dropped", message));
    }
  }

  /** Rejects the overdue proposals. `why` is added to the message. */
  expire(now: number, why = ""): void {
    for (const [sequence, waiter] of this.#waiters) {
      if (waiter.deadline > now) return;
      const message = `the proposal timed out; it may or may not take effect${why}`;
      this.#reject(sequence, new RaftError("proposal-uncertain", message));
    }
  }

  failAll(code: RaftErrorCode, message: string, cause?: unknown): void {
    for (const sequence of [...this.#waiters.keys()]) {
      this.#reject(sequence, new RaftError(code, message, { cause }));
    }
  }

  #isOwn(id: ProposalId): boolean {
    return id.origin === this.#origin && id.epoch === this.#epoch;
  }

  #reject(sequence: number, error: RaftError): void {
    const waiter = this.#take(sequence);
    if (!waiter) return;
    const dropped = error.code === "proposal-dropped";
    this.#metrics?.count(dropped ? "proposals_dropped" : "proposals_uncertain", 1);
    waiter.reject(error);
  }

  #take(sequence: number): Waiter | undefined {
    const waiter = this.#waiters.get(sequence);
    if (!waiter) return undefined;
    this.#waiters.delete(sequence);
    this.#bytes -= waiter.bytes;
    waiter.release?.();
    return waiter;
  }
}
