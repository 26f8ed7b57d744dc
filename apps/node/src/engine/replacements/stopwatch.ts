/** Times conditions over the passes of a controller. One that a pass does not see begins again. */
export class Stopwatch {
  readonly #now: () => number;
  /** When each condition of this pass, and of the last one, was first seen. */
  #seen = new Map<string, number>();
  #seenBefore = new Map<string, number>();
  #leadership: number | undefined;

  /** `now` is a monotonic clock in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether this pass has seen any condition. */
  get isRunning(): boolean {
    return this.#seen.size > 0;
  }

  /** Begins a pass. In another term, all conditions begin again. */
  beginPass(leadership: number): void {
    this.#seenBefore = leadership === this.#leadership ? this.#seen : new Map();
    this.#leadership = leadership;
    this.#seen = new Map();
  }

  /** Notes a condition, and returns for how many milliseconds it has lasted. */
  see(condition: string): number {
    const nowMs = this.#now();
    const sinceMs = this.#seenBefore.get(condition) ?? nowMs;
    this.#seen.set(condition, sinceMs);
    return nowMs - sinceMs;
  }
}
