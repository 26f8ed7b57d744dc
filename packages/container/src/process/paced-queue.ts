import type { Pacer } from "./pacer.js";

/** How a {@link PacedQueue} hands on its items. */
export interface PacedQueueOptions<T> {
  readonly pacer: Pacer;
  /** The least that the pacer charges for an item, in milliseconds. */
  readonly minimumMs: number;
  /** If it returns a promise, the next item waits until that has settled. */
  readonly deliver: (item: T) => unknown;
}

/** Delivers the items of one source in order, one per step of a pacer. The caller bounds its length. */
export class PacedQueue<T> {
  readonly #options: PacedQueueOptions<T>;
  readonly #items: T[] = [];
  /** Callers of `delivered`, with the count of finished items that each waits for. */
  readonly #waiting: { readonly count: number; readonly resolve: () => void }[] = [];
  #pushed = 0;
  #finished = 0;
  #isBusy = false;
  #isPaused = false;

  constructor(options: PacedQueueOptions<T>) {
    this.#options = options;
  }

  /** The items that have not been delivered, oldest first. */
  get items(): readonly T[] {
    return this.#items;
  }

  push(item: T): void {
    this.#items.push(item);
    this.#pushed++;
    this.#next();
  }

  /** A paused queue keeps its items, and releases the callers of `delivered`. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (isPaused) for (const { resolve } of this.#waiting.splice(0)) resolve();
    else this.#next();
  }

  /** Resolves when the items pushed so far are delivered. Undefined if there is nothing to wait for. */
  delivered(): Promise<void> | undefined {
    if (this.#isPaused || this.#finished === this.#pushed) return undefined;
    return new Promise((resolve) => this.#waiting.push({ count: this.#pushed, resolve }));
  }

  #next(): void {
    if (this.#isBusy || this.#isPaused || this.#items.length === 0) return;
    this.#isBusy = true;
    this.#options.pacer.run(() => this.#step(), this.#options.minimumMs);
  }

  #step(): void {
    if (this.#isPaused) {
      this.#isBusy = false;
      return;
    }
    let result: unknown;
    try {
      result = this.#options.deliver(this.#items.shift() as T);
    } finally {
      if (result instanceof Promise) void result.finally(() => this.#finish());
      else this.#finish();
    }
  }

  #finish(): void {
    this.#isBusy = false;
    this.#finished++;
    while (this.#waiting[0]?.count === this.#finished) this.#waiting.shift()?.resolve();
    this.#next();
  }
}
