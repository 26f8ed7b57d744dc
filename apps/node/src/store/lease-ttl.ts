import type { Config } from "../config/options.js";
import type { ClusterCalm } from "./cluster-calm.js";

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

/** A lease shrinks after a calm of this many TTLs, and at least this many milliseconds. */
const CALM_TTLS = 4;
const CALM_MS_MIN = 60_000;

/** A late renewal within this many milliseconds of a shrink brings the former TTL back. */
const RELAPSE_MS = 120_000;

/** A lease that has grown is renewed at least this many times in each TTL. */
export const BEATS_PER_TTL = 4;

/**
 * Returns the longest time between a machine's heartbeats, in milliseconds. It follows the cluster's size
 * and not the present TTL, so that a missing heartbeat is noticed as soon after an overload as before it.
 */
export function heartbeatMsMax(minSeconds: number, machines: number): number {
  const seconds = Math.max(minSeconds, 2 * STEP_SECONDS, secondsForSize(machines));
  return (seconds * 1_000) / BEATS_PER_TTL;
}

function secondsForSize(machines: number): number {
  const doublings = SIZES.filter((size) => machines > size).length;
  return STEP_SECONDS * 2 ** doublings;
}

/** Returns the delay in milliseconds above which a renewal makes a lease with this TTL grow. */
export function toleratedDelayMs(ttlSeconds: number): number {
  return (ttlSeconds * 1_000) / TTL_PER_DELAY;
}

/**
 * Chooses a lease's TTL. It grows at once with the cluster's size and with a late renewal, and shrinks
 * only when the cluster is calm. It does no I/O.
 */
export class LeaseTtl {
  readonly #bounds: TtlBounds;
  readonly #calm: ClusterCalm;
  readonly #now: () => number;
  /** The TTL for the cluster's size. */
  #sizeSeconds: number;
  /** The longest TTL that was asked for since the last shrink. */
  #requiredSeconds = 0;
  #requiredAt = Number.NEGATIVE_INFINITY;
  /** The TTL before the latest series of shrinks. */
  #formerSeconds = 0;
  #shrunkAt = Number.NEGATIVE_INFINITY;

  constructor(bounds: TtlBounds, calm: ClusterCalm, now: () => number) {
    this.#bounds = bounds;
    this.#calm = calm;
    this.#now = now;
    this.#sizeSeconds = bounds.minSeconds;
  }

  /** Notes the number of machines in the cluster. */
  noteSize(machines: number): void {
    const seconds = this.#roundUp(secondsForSize(machines));
    if (seconds < this.#sizeSeconds) this.require(this.#sizeSeconds);
    this.#sizeSeconds = seconds;
  }

  /**
   * Notes how late a renewal is, whether or not it has ended. `ttlSeconds` is the TTL at its due time.
   * One delay at most doubles that, because it may be a partition that is over. After a recent shrink,
   * the overload is probably back, and leaves no time for several changes.
   */
  noteDelay(delayMs: number, ttlSeconds: number): void {
    this.#calm.noteDelay(delayMs);
    if (delayMs > toleratedDelayMs(ttlSeconds)) {
      this.require(Math.max(2 * ttlSeconds, this.#relapseSeconds));
    }
  }

  /** Asks for at least this TTL, until the cluster has been calm from now on. */
  require(seconds: number): void {
    this.#requiredSeconds = Math.max(this.#requiredSeconds, this.#roundUp(seconds));
    this.#requiredAt = this.#now();
  }

  /**
   * Decides which TTL a lease should get, given the one that it has or had last. It falls by half at
   * most, so that the next renewal at the present pace is still in time.
   */
  choose(currentSeconds: number): number {
    const kept = Math.max(currentSeconds, this.#requiredSeconds, this.#sizeSeconds);
    const shorter = Math.max(this.#roundUp(kept / 2), this.#sizeSeconds);
    const calmMs = Math.min(this.#calm.calmMs(shorter), this.#now() - this.#requiredAt);
    const isCalm = calmMs >= Math.max(CALM_MS_MIN, CALM_TTLS * kept * 1_000);
    if (shorter === kept || !isCalm) return kept;

    this.#requiredSeconds = 0;
    this.#formerSeconds = Math.max(kept, this.#relapseSeconds);
    this.#shrunkAt = this.#now();
    return shorter;
  }

  /** The TTL before a recent shrink, or 0. */
  get #relapseSeconds(): number {
    return this.#now() - this.#shrunkAt < RELAPSE_MS ? this.#formerSeconds : 0;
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
