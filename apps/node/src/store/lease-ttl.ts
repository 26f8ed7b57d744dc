import type { Config } from "../config/options.js";

/** The range of a lease's TTL. If the two are equal, the TTL is fixed. */
export interface TtlBounds {
  readonly minSeconds: number;
  readonly maxSeconds: number;
}

/** A change of the TTL rewrites the lease's keys, so TTLs are this number times a power of two. */
const STEP_SECONDS = 3;

/** The TTL doubles above each of these sizes. 1,000 machines send fewer than 100 heartbeats a second. */
const SIZES = [7, 15, 100, 300];

/** A renewal may be late by one part in this many of the TTL. */
const TTL_PER_DELAY = 4;

/** A TTL is kept for this long after it was last needed, in milliseconds. */
const SHRINK_DELAY_MS = 30_000;

/** Chooses a lease's TTL from the cluster's size and the delays of recent renewals. It does no I/O. */
export class LeaseTtl {
  readonly #bounds: TtlBounds;
  readonly #now: () => number;
  /** By TTL in seconds, when it was last needed. */
  readonly #neededAt = new Map<number, number>();

  constructor(bounds: TtlBounds, now: () => number) {
    this.#bounds = bounds;
    this.#now = now;
  }

  /** Notes the number of machines in the cluster. */
  noteSize(machines: number): void {
    const doublings = SIZES.filter((size) => machines > size).length;
    this.require(STEP_SECONDS * 2 ** doublings);
  }

  /**
   * Notes how long after its due time a renewal ended. One delay at most doubles the TTL, because it may
   * be a partition that is over.
   */
  noteDelay(delayMs: number, currentSeconds: number): void {
    this.require(Math.min((delayMs * TTL_PER_DELAY) / 1_000, 2 * currentSeconds));
  }

  /** Asks for at least this TTL for a while. */
  require(seconds: number): void {
    this.#neededAt.set(this.#roundUp(seconds), this.#now());
  }

  /**
   * Returns the TTL that the lease should have. It falls by half at most, so that the next renewal at the
   * present pace is still in time.
   */
  wantedSeconds(currentSeconds = 0): number {
    let wanted = this.#roundUp(currentSeconds / 2);
    for (const [seconds, neededAt] of this.#neededAt) {
      if (this.#now() - neededAt < SHRINK_DELAY_MS) wanted = Math.max(wanted, seconds);
    }
    return wanted;
  }

  #roundUp(seconds: number): number {
    const { minSeconds, maxSeconds } = this.#bounds;
    if (seconds <= minSeconds) return minSeconds;

    const step = STEP_SECONDS * 2 ** Math.ceil(Math.log2(seconds / STEP_SECONDS));
    return Math.max(minSeconds, Math.min(step, maxSeconds));
  }
}

/** Whether a machine's TTL may grow. The store's other time limits may then be longer, too. */
export function hasAdaptiveTtl(config: Config): boolean {
  return config["machine-ttl-max"] > config["machine-ttl"];
}
