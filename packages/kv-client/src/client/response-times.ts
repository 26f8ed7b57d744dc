/** A slow response counts half as much after this many milliseconds. */
const HALF_LIFE_MS = 10_000;
/** An attempt may take this many times as long as the slowest recent response. */
const HEADROOM = 2;

/**
 * Stretches short time limits while the servers are slow. An attempt that is given up too early is sent
 * again, which adds to the load that made it slow.
 */
export class ResponseTimes {
  #peakMs = 0;
  #peakAt = 0;

  /** Notes the duration of a request that needs no real work from a server. */
  note(ms: number, now: number): void {
    this.#peakMs = Math.max(ms, this.#recentPeakMs(now));
    this.#peakAt = now;
  }

  /** Returns the time limit for an attempt that gets `usualMs` while the servers are fast. */
  limitMs(usualMs: number, now: number): number {
    return Math.max(usualMs, Math.ceil(HEADROOM * this.#recentPeakMs(now)));
  }

  #recentPeakMs(now: number): number {
    return this.#peakMs / 2 ** ((now - this.#peakAt) / HALF_LIFE_MS);
  }
}
