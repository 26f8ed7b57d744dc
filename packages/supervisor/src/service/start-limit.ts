/** The current window, as plain data. Times are monotonic. */
export interface SavedStartLimit {
  readonly windowStart: number;
  readonly count: number;
}

/**
 * StartLimitIntervalSec= and StartLimitBurst=: a window that opens with the first start and admits
 * `burst` of them. Disabled when either is 0.
 */
export class StartLimit {
  readonly #intervalMs: number;
  readonly #burst: number;
  #windowStart = 0;
  #count = 0;

  constructor(intervalMs: number, burst: number) {
    this.#intervalMs = intervalMs;
    this.#burst = burst;
  }

  /** True if both have the same interval and burst. */
  isLike(other: StartLimit): boolean {
    return this.#intervalMs === other.#intervalMs && this.#burst === other.#burst;
  }

  /** Counts a start at `now` (monotonic milliseconds). Returns false if it exceeds the limit. */
  admit(now: number): boolean {
    if (this.#intervalMs === 0 || this.#burst === 0) return true;
    if (now - this.#windowStart > this.#intervalMs || this.#count === 0) {
      this.#windowStart = now;
      this.#count = 0;
    }
    if (this.#count >= this.#burst) return false;
    this.#count += 1;
    return true;
  }

  savedState(): SavedStartLimit {
    return { windowStart: this.#windowStart, count: this.#count };
  }

  restore({ windowStart, count }: SavedStartLimit): void {
    this.#windowStart = windowStart;
    this.#count = count;
  }

  reset(): void {
    this.#count = 0;
  }
}
