import { setMaxListeners } from "node:events";
import { KvError } from "@flotilla/kv-client";

/** A stream that is ended when its member loses the leader. */
export interface LeaderBound {
  end(error: KvError): void;
}

/**
 * Tracks the current leader and the streams that require one (etcd's `hasleader`). These are ended
 * after `graceMs` without a leader, so that their clients move to another member. A normal election
 * does not end them.
 */
export class LeaderWatch {
  readonly #graceMs: number;
  readonly #bound = new Set<LeaderBound>();
  #leader = 0;
  #leaderAbort = newLeaderAbort();
  #timer: NodeJS.Timeout | undefined;

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** The leader's member ID, 0 while none is known. */
  get leader(): number {
    return this.#leader;
  }

  /** Aborts when the leader changes or is lost. */
  get leaderSignal(): AbortSignal {
    return this.#leaderAbort.signal;
  }

  changed(leader: number): void {
    if (leader !== this.#leader) {
      this.#leaderAbort.abort();
      this.#leaderAbort = newLeaderAbort();
    }
    this.#leader = leader;
    clearTimeout(this.#timer);
    if (leader !== 0) return;
    this.#timer = setTimeout(() => this.#endAll(), this.#graceMs);
    this.#timer.unref();
  }

  /** Throws KvError `no-leader` if no leader is known. */
  check(): void {
    if (this.#leader === 0) throw new KvError("no-leader");
  }

  add(stream: LeaderBound): void {
    this.#bound.add(stream);
  }

  remove(stream: LeaderBound): void {
    this.#bound.delete(stream);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#bound.clear();
  }

  #endAll(): void {
    const bound = [...this.#bound];
    this.#bound.clear();
    for (const stream of bound) stream.end(new KvError("no-leader"));
  }
}

function newLeaderAbort(): AbortController {
  const leaderSignal = new AbortController();
  // Every request to the leader adds a listener.
  setMaxListeners(0, leaderSignal.signal);
  return leaderSignal;
}
