import type { KvError } from "../api/errors.js";
import type { WatchBatch } from "./key-value.js";

/** Number of queued batches at which backpressure starts. */
const QUEUED_MAX = 64;

interface Waiter {
  readonly resolve: (result: IteratorResult<WatchBatch, undefined>) => void;
  readonly reject: (error: unknown) => void;
}

/** Buffers a watch's batches between the producer and the reader. */
export class WatchQueue {
  readonly #batches: WatchBatch[] = [];
  readonly #resume: () => void;
  /** Pending `next` calls. Each gets one batch, in order. */
  readonly #waiters: Waiter[] = [];
  #full = false;
  #done = false;
  #error: KvError | null = null;

  /** `resume` is called when there is room again after `deliver` returned false. */
  constructor(resume: () => void) {
    this.#resume = resume;
  }

  get done(): boolean {
    return this.#done;
  }

  /** Delivers or queues a batch. Returns false if the producer should pause. */
  deliver(batch: WatchBatch): boolean {
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) {
      waiter.resolve({ value: batch, done: false });
      return true;
    }
    this.#batches.push(batch);
    this.#full ||= this.#batches.length >= QUEUED_MAX;
    return !this.#full;
  }

  /** Returns the queued batches first, then throws the final error if any, then reports `done`. */
  async next(): Promise<IteratorResult<WatchBatch, undefined>> {
    const batch = this.#batches.shift();
    if (batch !== undefined) {
      if (this.#full && this.#batches.length < QUEUED_MAX / 2) {
        this.#full = false;
        this.#resume();
      }
      return { value: batch, done: false };
    }
    if (this.#error !== null) {
      const error = this.#error;
      this.#error = null;
      throw error;
    }
    if (this.#done) return { value: undefined, done: true };
    return await new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  end(error: KvError | null): void {
    this.#done = true;
    const waiters = this.#waiters.splice(0);
    // Only one `next` call gets the error. The others see `done`.
    if (error !== null) {
      const first = waiters.shift();
      if (first === undefined) this.#error = error;
      else first.reject(error);
    }
    for (const waiter of waiters) waiter.resolve({ value: undefined, done: true });
  }

  /** Discards the queued batches. */
  clear(): void {
    this.#batches.length = 0;
  }
}
