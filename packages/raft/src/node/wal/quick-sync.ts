/** The highest mean sync time, in milliseconds, at which blocking syncs are allowed. */
const MEAN_MS_MAX = 2;
/** The weight of one sample in the moving average. Samples are capped at `MS_MAX`. */
const WEIGHT = 1 / 8;
const MS_MAX = 100;

/**
 * Decides whether a sync may block the main thread.
 *
 * A round trip to the thread pool costs 0.1–0.2 ms, as much as a sync on a fast disk. On a busy
 * machine it also waits twice for a CPU, which takes longer than a sync on a slow disk. But a
 * blocked thread can do nothing else, so blocking is allowed only while the mean sync time is low.
 * One slow sync disables it for the next several.
 */
export class QuickSync {
  #meanMs = 2 * MEAN_MS_MAX;

  get allowed(): boolean {
    return this.#meanMs <= MEAN_MS_MAX;
  }

  /** Records the duration of a sync, blocking or not. */
  took(ms: number): void {
    this.#meanMs += (Math.min(ms, MS_MAX) - this.#meanMs) * WEIGHT;
  }
}
