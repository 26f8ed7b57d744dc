import { sleep } from "@flotilla/internal";

/** The first and the longest delay after a failure. */
const MIN_MS = 100;
const MAX_MS = 5_000;

/** Exponential backoff from 100 ms to 5 s. Jitter shortens each delay by up to a fifth. */
export class Backoff {
  readonly #maxMs: number;
  #nextMs = MIN_MS;

  constructor(maxMs: number = MAX_MS) {
    this.#maxMs = Math.max(MIN_MS, Math.min(maxMs, MAX_MS));
  }

  reset(): void {
    this.#nextMs = MIN_MS;
  }

  async wait(signal: AbortSignal): Promise<void> {
    const ms = this.#nextMs;
    this.#nextMs = Math.min(ms * 2, this.#maxMs);
    await sleep(ms * (1 - Math.random() / 5), signal);
  }
}
