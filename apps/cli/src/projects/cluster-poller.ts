import { setTimeout as sleep } from "node:timers/promises";
import { type Client, ClientError, type UnitInfo, type UnitStateInfo } from "@flotilla/client";

/** The cluster's units, and states that are at least as new. */
export interface Snapshot {
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
}

const POLL_MS = 200;
/** After a poll, the next waits for this many times its duration. */
const PAUSE_FACTOR = 3;
/** How long the API may be unavailable, as during a restart of flotillad. */
const OUTAGE_MS = 60_000;

/** Reads the cluster once. */
export async function readSnapshot(api: Client): Promise<Snapshot> {
  const units = await api.units();
  return { units, states: await api.states() };
}

/** Repeats a read while the cluster is unavailable, or fails with one of `codes`, for at most a minute. */
export async function withRetries<T>(
  read: () => Promise<T>,
  codes: readonly string[] = [],
): Promise<T> {
  const deadline = performance.now() + OUTAGE_MS;
  for (;;) {
    try {
      return await read();
    } catch (error) {
      const isOutage =
        ClientError.is(error) &&
        (["unreachable", ...codes].includes(error.code) || error.status === 503);
      if (!isOutage || performance.now() > deadline) throw error;
      await sleep(POLL_MS);
    }
  }
}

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
