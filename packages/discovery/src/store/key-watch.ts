import { sleep } from "@flotilla/internal";
import type { KeyValue } from "../key-value.js";
import { keyOf } from "../record.js";
import { Backoff } from "./backoff.js";
import { withDeadline } from "./deadline.js";

const READ_TIMEOUT_MS = 5_000;

/** Follows the lease of a key that was just written. It sends no requests while nothing changes. */
export class KeyWatch {
  readonly #store: KeyValue;
  readonly #key: string;
  readonly #stop = new AbortController();
  #lease: bigint | undefined;
  /** Aborts at the first change since the last {@link wait}. */
  #changed = new AbortController();

  constructor(store: KeyValue, key: string, lease: bigint) {
    this.#store = store;
    this.#key = key;
    this.#lease = lease;
    void this.#run();
  }

  /** The key's last known lease: 0n if it has none, and undefined if the key is gone. */
  get lease(): bigint | undefined {
    return this.#lease;
  }

  /** Resolves after `ms`, or as soon as the lease has changed or the watch is stopped. */
  async wait(ms: number): Promise<void> {
    await sleep(ms, this.#changed.signal);
    if (!this.#stop.signal.aborted) this.#changed = new AbortController();
  }

  stop(): void {
    this.#stop.abort();
    this.#changed.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    const backoff = new Backoff();
    while (!signal.aborted) {
      // After a compaction or an outage, read the key again. The renewals report an outage.
      await this.#follow(signal).catch(() => {});
      await backoff.wait(signal);
    }
  }

  /** The store interface selects only by prefix, so longer keys must be left out. */
  async #follow(signal: AbortSignal): Promise<void> {
    const key = this.#key;
    const { kvs, revision } = await withDeadline(READ_TIMEOUT_MS, signal, (each) =>
      this.#store.range(key, { prefix: true, signal: each }),
    );
    this.#set(kvs.find((pair) => keyOf(pair) === key)?.lease);
    const changes = this.#store.watch(key, { prefix: true, startRevision: revision + 1, signal });
    for await (const { events } of changes) {
      for (const { type, kv } of events) {
        if (keyOf(kv) === key) this.#set(type === "put" ? kv.lease : undefined);
      }
    }
  }

  #set(lease: bigint | undefined): void {
    if (lease === this.#lease) return;
    this.#lease = lease;
    this.#changed.abort();
  }
}
