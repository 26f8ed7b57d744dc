import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@flotilla/client";
import { withRetries } from "@flotilla/client/internal";
import { readSnapshot, type Snapshot } from "@flotilla/deploy/internal/light";

const POLL_MS = 200;
/** After a poll, the next waits for this many times its duration. */
const PAUSE_FACTOR = 3;
/**
 * Polls the units and their states. Callers share a poll. The cluster's events start a poll early. They
 * are only a hint, so a stream that fails or is refused costs nothing but time.
 */
export class ClusterPoller implements Disposable {
  readonly #api: Client;
  readonly #pollMs: number;
  readonly #closed = new AbortController();
  #isListening = false;
  #next: Promise<Snapshot> | undefined;
  /** The cluster may have changed since the last read began. */
  #isOutdated = true;
  #wake: (() => void) | undefined;
  #pausedUntil = 0;

  constructor(api: Client, pollMs: number = POLL_MS) {
    this.#api = api;
    this.#pollMs = pollMs;
  }

  /** Resolves to a snapshot that was taken after this call. */
  next(): Promise<Snapshot> {
    if (!this.#isListening) void this.#listen();
    this.#next ??= this.#untilDue().then(async () => {
      this.#next = undefined;
      this.#isOutdated = false;
      const began = performance.now();
      const snapshot = await withRetries(() => readSnapshot(this.#api));
      // A busy cluster must not spend its time on listings.
      const now = performance.now();
      this.#pausedUntil = now + Math.min((now - began) * PAUSE_FACTOR, POLL_MS);
      return snapshot;
    });
    return this.#next;
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  async #untilDue(): Promise<void> {
    const began = performance.now();
    if (!this.#isOutdated) {
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        timer = setTimeout(resolve, this.#pollMs);
      });
      clearTimeout(timer);
    }
    // The node's listings may follow its events by a moment.
    await sleep(Math.max(1, Math.min(this.#pausedUntil, began + POLL_MS) - performance.now()));
  }

  #outdate(): void {
    this.#isOutdated = true;
    this.#wake?.();
  }

  async #listen(): Promise<void> {
    this.#isListening = true;
    try {
      for await (const _ of this.#api.events({}, { signal: this.#closed.signal })) {
        this.#outdate();
      }
    } catch {
      // Polling continues.
    }
  }
}
