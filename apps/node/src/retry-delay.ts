/** The bounds of a {@link RetryDelay}, in milliseconds. */
export interface RetryBounds {
  readonly first: number;
  readonly max: number;
}

/** Exponential backoff with jitter, so that machines which fail together do not retry together. */
export class RetryDelay {
  readonly #bounds: RetryBounds;
  readonly #random: () => number;
  #failures = 0;

  constructor(bounds: RetryBounds, random: () => number = Math.random) {
    this.#bounds = bounds;
    this.#random = random;
  }

  /** Counts a failure, and returns the milliseconds until the next attempt. `maxMs` lowers the bound. */
  next(maxMs: number = Infinity): number {
    const { first, max } = this.#bounds;
    const ceiling = Math.min(first * 2 ** this.#failures++, max, maxMs);
    return Math.round(ceiling * (1 - this.#random() / 2));
  }

  /** Notes a success. */
  reset(): void {
    this.#failures = 0;
  }
}
