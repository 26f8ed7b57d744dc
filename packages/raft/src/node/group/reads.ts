import { randomInt } from "node:crypto";
import { type NodeId, RaftError, type ReadState } from "../../index.js";
import type { RaftMetrics } from "../metrics/types.js";
import { setUint64 } from "../wal/frame.js";

interface Waiter {
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
  readonly deadline: number;
  done: boolean;
  release: (() => void) | null;
}

/**
 * Batches linearizable reads into ReadIndex rounds. All reads waiting at the start of a round share
 * it. Later reads wait for the next round, because a round that began before a read cannot confirm
 * it. An unanswered round is retried with a new token. The earlier ones stay valid, because they
 * were sent for the same reads, and a slow group would otherwise never confirm any.
 */
export class Reads {
  readonly #requestReadIndex: (context: Uint8Array) => void;
  readonly #origin: NodeId;
  readonly #metrics: RaftMetrics | undefined;
  readonly #epoch: number = randomInt(2 ** 47);
  #sequence = 0;
  #next: Waiter[] = [];
  #round: { waiters: Waiter[]; tokens: string[]; ticks: number } | null = null;
  /** Confirmed, waiting for the state machine. */
  #confirmed: { index: number; waiters: Waiter[] }[] = [];

  constructor(
    origin: NodeId,
    metrics: RaftMetrics | undefined,
    requestReadIndex: (context: Uint8Array) => void,
  ) {
    this.#origin = origin;
    this.#metrics = metrics;
    this.#requestReadIndex = requestReadIndex;
  }

  /** The number of pending reads. */
  get size(): number {
    const confirmed = this.#confirmed.reduce((sum, { waiters }) => sum + waiters.length, 0);
    return this.#next.length + (this.#round?.waiters.length ?? 0) + confirmed;
  }

  /** Resolves with the confirmed index once it is applied. `begin` starts the round. */
  wait(deadline: number, signal: AbortSignal | undefined): Promise<number> {
    return new Promise((resolve, reject) => {
      const waiter: Waiter = { resolve, reject, deadline, done: false, release: null };
      this.#next.push(waiter);
      if (!signal) return;
      const abort = (): void => finish(waiter, signal.reason);
      signal.addEventListener("abort", abort, { once: true });
      waiter.release = () => signal.removeEventListener("abort", abort);
    });
  }

  /** Starts a round for the waiting reads, unless one is in progress. */
  begin(): void {
    if (this.#round || this.#next.length === 0) return;
    const waiters = this.#next.filter((waiter) => !waiter.done);
    this.#next = [];
    if (waiters.length > 0) this.#start(waiters);
  }

  /** Retries the current round immediately. Called when the leader changes. */
  restart(): void {
    if (this.#round) this.#start(this.#round.waiters);
  }

  tick(now: number, retryTicks: number): void {
    this.#next = this.#expire(this.#next, now);
    for (const one of this.#confirmed) one.waiters = this.#expire(one.waiters, now);
    const round = this.#round;
    if (!round) return;
    round.waiters = this.#expire(round.waiters, now);
    if (round.waiters.length === 0) this.#round = null;
    else if (++round.ticks >= retryTicks) {
      this.#metrics?.count("reads_slow", 1);
      this.#start(round.waiters, round.tokens);
    }
    this.begin();
  }

  /** Handles the result of a round. Results of earlier rounds are ignored. */
  confirm(state: ReadState, applied: number): void {
    const round = this.#round;
    if (!round?.tokens.includes(tokenOf(state.context))) return;
    this.#round = null;
    this.#confirmed.push({ index: state.index, waiters: round.waiters });
    this.applied(applied);
    this.begin();
  }

  /** Resolves the confirmed reads up to the applied `index`. */
  applied(index: number): void {
    if (this.#confirmed.length === 0) return;
    const ready = this.#confirmed.filter((one) => one.index <= index);
    this.#confirmed = this.#confirmed.filter((one) => one.index > index);
    for (const { index: at, waiters } of ready) {
      for (const waiter of waiters) finish(waiter, null, at);
    }
  }

  failAll(error: RaftError): void {
    const confirmed = this.#confirmed.flatMap(({ waiters }) => waiters);
    const all = [...this.#next, ...(this.#round?.waiters ?? []), ...confirmed];
    this.#next = [];
    this.#round = null;
    this.#confirmed = [];
    for (const waiter of all) finish(waiter, error);
  }

  #start(waiters: Waiter[], earlier: readonly string[] = []): void {
    const context = new Uint8Array(24);
    const view = new DataView(context.buffer);
    setUint64(view, 0, this.#origin);
    setUint64(view, 8, this.#epoch);
    setUint64(view, 16, ++this.#sequence);
    this.#round = { waiters, tokens: [...earlier, tokenOf(context)], ticks: 0 };
    this.#requestReadIndex(context);
  }

  #expire(waiters: Waiter[], now: number): Waiter[] {
    if (waiters.length === 0) return waiters;
    const kept: Waiter[] = [];
    for (const waiter of waiters) {
      if (waiter.done) continue;
      if (waiter.deadline > now) kept.push(waiter);
      else {
        this.#metrics?.count("reads_failed", 1);
        finish(waiter, new RaftError("read-unavailable", "no leader confirmed the read in time"));
      }
    }
    return kept;
  }
}

function finish(waiter: Waiter, error: unknown, index = 0): void {
  if (waiter.done) return;
  waiter.done = true;
  waiter.release?.();
  if (error) waiter.reject(error as Error);
  else waiter.resolve(index);
}

function tokenOf(context: Uint8Array): string {
  return Buffer.from(context.buffer, context.byteOffset, context.length).toString("latin1");
}
