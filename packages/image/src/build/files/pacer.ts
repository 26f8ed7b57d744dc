import { setImmediate } from "node:timers/promises";

const SLICE_MS = 20;

/** Lets loops of synchronous file operations share the thread and notice an abort. */
export class Pacer {
  readonly #signal: AbortSignal | undefined;
  #sliceEnd = performance.now() + SLICE_MS;

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal;
  }

  /** Returns to the event loop if the current time slice is used up. */
  async pause(): Promise<void> {
    if (performance.now() >= this.#sliceEnd) {
      await setImmediate();
      this.#sliceEnd = performance.now() + SLICE_MS;
    }
    this.#signal?.throwIfAborted();
  }
}
