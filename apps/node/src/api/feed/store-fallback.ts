/** The reason why no manager has opened a feed. `slow` covers timeouts, and managers without a store. */
export type FeedFailure = "unsupported" | "refused" | "slow";

/** A store that answers within this many milliseconds is not overloaded. */
const PROMPT_MS = 250;
/** If the store is prompt for this long while all managers are silent, a firewall must be in the way. */
const BLOCKED_MS = 30_000;

/**
 * Decides when a worker without a feed follows the whole store. That costs the managers far more than a
 * feed does, so overload must never lead to it.
 */
export class StoreFallback {
  #refusedSince = Infinity;
  #promptSince = Infinity;

  /** Notes a failed round over all managers. `storeMs` is the duration of a read, or Infinity if it failed. */
  isDue(round: {
    readonly now: number;
    readonly failure: FeedFailure;
    readonly storeMs: number;
    readonly ttlMs: number;
  }): boolean {
    const { now, failure, storeMs, ttlMs } = round;
    const hasStore = storeMs < Infinity;
    if (hasStore && failure === "unsupported") return true;

    const isRefused = hasStore && failure === "refused";
    this.#refusedSince = isRefused ? Math.min(this.#refusedSince, now) : Infinity;
    this.#promptSince = storeMs <= PROMPT_MS ? Math.min(this.#promptSince, now) : Infinity;

    // Managers that are starting get a TTL to come up.
    return (
      now - this.#refusedSince > ttlMs || now - this.#promptSince > Math.max(ttlMs, BLOCKED_MS)
    );
  }
}
