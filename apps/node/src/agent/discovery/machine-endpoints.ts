import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import { textOf } from "../../state/records.js";
import type { MachinePresence } from "../presence/machine-presence.js";

/** Options of {@link MachineEndpoints}. */
export interface MachineEndpointsOptions {
  readonly store: KeyValue;
  readonly presence: Pick<MachinePresence, "lease" | "onRegistered">;
  readonly log: Logger;
}

interface Entry {
  /** Undefined once the endpoint is withdrawn. */
  value: string | undefined;
  /** `doubtful` means that the store may have been restored since the last write. */
  state: "stored" | "changed" | "doubtful";
  writing: Promise<void>;
}

const WRITE_MS = 5_000;
const RETRY_MS = { first: 100, max: 5_000 };
/** This many withdrawn keys are remembered, because a restored store can bring them back. */
const WITHDRAWN_MAX = 1_000;

/**
 * Keeps a machine's discovery records under the machine's lease, so they need no heartbeats of their
 * own. A record no longer expires by itself, so a failed deletion is retried like a failed write.
 */
export class MachineEndpoints {
  readonly #options: MachineEndpointsOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #closing = new AbortController();
  #retry: NodeJS.Timeout | undefined;
  readonly #retryDelay = new RetryDelay(RETRY_MS);

  constructor(options: MachineEndpointsOptions) {
    this.#options = options;
    options.presence.onRegistered(() => {
      for (const [key, { value }] of this.#entries) {
        if (value === undefined) this.#entries.delete(key);
        else void this.set(key, value);
      }
    });
  }

  /** Publishes a record, or withdraws it without a value. Resolves after the first attempt. */
  set(key: string, value: string | undefined): Promise<void> {
    const entry = this.#entries.get(key) ?? { value, state: "changed", writing: Promise.resolve() };
    this.#entries.set(key, Object.assign(entry, { value, state: "changed" }));
    if (this.#entries.size > WITHDRAWN_MAX) this.#forgetOne();
    return this.#write(key, entry);
  }

  /** Corrects the records that differ in the store, as they do after a restore. */
  verify(): void {
    for (const entry of this.#entries.values()) {
      if (entry.state === "stored") entry.state = "doubtful";
    }
    this.#writeAll();
  }

  /** Stops writing, and attaches the records to another lease. */
  async moveTo(lease: bigint): Promise<void> {
    await Promise.all([...this.#entries.values()].map(({ writing }) => writing));
    this.close();
    for (const [key, { value }] of this.#entries) {
      if (value !== undefined) await this.#options.store.put(key, value, { lease });
    }
  }

  /** Stops writing. The records end with the machine's lease. */
  close(): void {
    this.#closing.abort();
    clearTimeout(this.#retry);
  }

  #forgetOne(): void {
    for (const [key, { value, state }] of this.#entries) {
      if (value === undefined && state === "stored" && this.#entries.delete(key)) return;
    }
  }

  #writeAll(): void {
    for (const [key, entry] of this.#entries) {
      if (entry.state !== "stored") void this.#write(key, entry);
    }
  }

  /** A key's writes go one at a time, so that an older value never replaces a newer one. */
  #write(key: string, entry: Entry): Promise<void> {
    entry.writing = entry.writing.then(async () => {
      const { store, presence, log } = this.#options;
      const { value, state } = entry;
      const { lease } = presence;
      if (state === "stored" || lease === undefined || this.#closing.signal.aborted) return;
      entry.state = "stored";
      const task = backgroundTask(log, `update the discovery record ${key}`);
      try {
        await withLimit(this.#closing.signal, WRITE_MS, async (signal) => {
          if (state === "doubtful") {
            const found = await store.get(key, { signal });
            if ((found === null ? undefined : textOf(found.value)) === value) return;
          }
          if (value !== undefined) await store.put(key, value, { lease, signal });
          else await store.delete(key, { signal });
        });
        this.#retryDelay.reset();
        task.succeeded();
      } catch (error) {
        // A worker may not delete a key that does not exist, so the next attempt looks first.
        if (entry.state === "stored") entry.state = value === undefined ? "doubtful" : "changed";
        task.failed(error);
        this.#retryLater();
      }
    });
    return entry.writing;
  }

  #retryLater(): void {
    if (this.#retry !== undefined || this.#closing.signal.aborted) return;
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      this.#writeAll();
    }, this.#retryDelay.next());
  }
}
