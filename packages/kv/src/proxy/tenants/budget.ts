import { setTimeout as sleep } from "node:timers/promises";
import { KvError } from "@flotilla/kv-client";

const PER_SECOND = 100;
const BURST = 200;
/** A request that would wait longer is refused. This also bounds the number that wait. */
const WAIT_MS_MAX = 1_000;

/** A token bucket. A small request costs one token. */
export class Budget {
  readonly #now: () => number;
  #left = BURST;
  #at: number;

  /** `now` returns monotonic milliseconds. */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#at = now();
  }

  /** Takes tokens, and returns how long the caller must wait. Throws KvError `too-many-requests`. */
  reserve(cost: number): number {
    this.charge(0);
    const waitMs = Math.max(0, ((cost - this.#left) / PER_SECOND) * 1_000);
    if (waitMs > WAIT_MS_MAX) throw new KvError("too-many-requests");
    this.#left -= cost;
    return waitMs;
  }

  /** Takes tokens, and resolves when they are available. */
  async admit(cost: number): Promise<void> {
    const waitMs = this.reserve(cost);
    if (waitMs > 0) await sleep(waitMs);
  }

  /** Takes tokens for work that is already done. Later requests pay off the debt. */
  charge(cost: number): void {
    const now = this.#now();
    this.#left = Math.min(BURST, this.#left + ((now - this.#at) / 1_000) * PER_SECOND) - cost;
    this.#at = now;
  }
}
