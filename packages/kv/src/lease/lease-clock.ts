/** A longer gap between two clock readings counts as a stall. It equals two expiry checks. */
const STEP_MAX_MS = 500;

/**
 * A monotonic clock for leases that pauses while the process is stalled (SIGSTOP, suspend, a
 * blocked event loop). A stall advances it by half a second at most. With a plain clock, all leases
 * would expire when a stalled leader resumes, although their holders could not renew them. The
 * clock must be read more often than every half second, which the expiry checks do.
 */
export function leaseClock(monotonicMs: () => number): () => number {
  let last = monotonicMs();
  let time = 0;
  return () => {
    const now = monotonicMs();
    time += Math.min(now - last, STEP_MAX_MS);
    last = now;
    return time;
  };
}

/** A leader that needs longer than this to confirm a renewal is overloaded. */
const PROMPT_MS = 400;
/** It counts as overloaded for this many times that delay, up to a limit. */
const OVERLOAD_PER_DELAY = 10;
const OVERLOAD_MS_MAX = 10_000;

/**
 * A clock that runs slower while the leader is overloaded, as in Lifeguard. Renewals then wait in queues,
 * so their absence says little about their holders.
 */
export class StretchingClock {
  readonly #source: () => number;
  readonly #stretch: number;
  #readAt: number;
  #slowUntil = Number.NEGATIVE_INFINITY;
  #lostMs = 0;
  /** When the present series of slow confirmations was first and last seen. */
  #series = { first: Number.NEGATIVE_INFINITY, last: Number.NEGATIVE_INFINITY };

  constructor(source: () => number, stretch: number) {
    this.#source = source;
    this.#stretch = stretch;
    this.#readAt = source();
  }

  now(): number {
    const now = this.#source();
    const slowMs = Math.max(0, Math.min(now, this.#slowUntil) - this.#readAt);
    this.#lostMs += slowMs - slowMs / this.#stretch;
    this.#readAt = now;
    return now - this.#lostMs;
  }

  /** Notes how long the confirmation of a renewal has taken. */
  noteDelay(delayMs: number): void {
    if (delayMs <= PROMPT_MS) return;
    // The time so far has passed at the earlier pace.
    this.now();
    const now = this.#readAt;
    const first = now - this.#series.last > OVERLOAD_MS_MAX ? now : this.#series.first;
    this.#series = { first, last: now };

    // One slow sync delays all renewals that wait for it, and must not delay a failover.
    if (now - delayMs < first) return;
    const overloadMs = Math.min(delayMs * OVERLOAD_PER_DELAY, OVERLOAD_MS_MAX);
    this.#slowUntil = Math.max(this.#slowUntil, now + overloadMs);
  }
}
