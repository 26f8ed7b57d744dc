import { sleep } from "@flotilla/internal";
import type { KeyValue } from "../key-value.js";
import { keyOf, parseRecord, type ServiceRecord, type StoredPair } from "../record.js";
import { Backoff } from "./backoff.js";
import { codeOf, withDeadline } from "./deadline.js";

/** The timeout of a listing, and the interval and timeout of the store's liveness probe. */
const LIST_TIMEOUT_MS = 10_000;
const PROBE_EVERY_MS = 5_000;
const PROBE_TIMEOUT_MS = 2_000;

/** A record with its store metadata. */
export interface CachedRecord extends ServiceRecord {
  /** True if the key is attached to a lease. */
  readonly leased: boolean;
}

/**
 * A cache of all records under a prefix. It lists them, follows changes, and lists again after a
 * compaction or an outage. During an outage it keeps the last known records, and `current` is
 * false. Changed records are new objects, so states can be compared by identity. Memory grows only
 * with the number of records.
 */
export class RecordCache implements AsyncDisposable {
  readonly #store: KeyValue;
  readonly #prefix: string;
  readonly #onChange: () => void;
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;
  readonly #backoff = new Backoff();
  #records = new Map<string, CachedRecord>();
  #revision = 0;
  #listed = false;
  #current = false;
  #confirmedAt = Number.NEGATIVE_INFINITY;

  /** `onChange` is called after each batch of changed records, and when `current` changes. */
  constructor(store: KeyValue, prefix: string, onChange: () => void) {
    this.#store = store;
    this.#prefix = prefix;
    this.#onChange = onChange;
    this.#done = this.#run();
  }

  get records(): ReadonlyMap<string, CachedRecord> {
    return this.#records;
  }

  /** The store revision that the records reflect. */
  get revision(): number {
    return this.#revision;
  }

  /** True once the first listing has completed. */
  get listed(): boolean {
    return this.#listed;
  }

  /** True while the store is reachable and the records are up to date. */
  get current(): boolean {
    return this.#current;
  }

  /** Milliseconds since the store last confirmed the records; 0 while they are current. */
  get ageMs(): number {
    return this.#current ? 0 : performance.now() - this.#confirmedAt;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#list();
        await this.#follow();
      } catch (error) {
        // A compaction is not an outage. The records become stale only if the next listing fails.
        if (codeOf(error) !== "compacted") this.#markStale();
      }
      if (!signal.aborted) await this.#backoff.wait(signal);
    }
  }

  async #list(): Promise<void> {
    const { kvs, revision } = await withDeadline(LIST_TIMEOUT_MS, this.#stop.signal, (signal) =>
      this.#store.range(this.#prefix, { prefix: true, signal }),
    );
    const before = this.#records;
    const now = new Map<string, CachedRecord>();
    let changed = !this.#listed;
    for (const pair of kvs) {
      const record = parse(pair);
      if (record === undefined) continue;
      const key = keyOf(pair);
      const known = before.get(key);
      const same = known !== undefined && JSON.stringify(known) === JSON.stringify(record);
      now.set(key, same ? known : record);
      changed ||= !same;
    }
    changed ||= now.size !== before.size;
    this.#records = now;
    this.#revision = revision;
    this.#listed = true;
    this.#markCurrent(changed);
  }

  /** Applies changes until the watch ends. A probe detects outages that leave the watch open. */
  async #follow(): Promise<void> {
    const following = new AbortController();
    const stop = (): void => following.abort();
    this.#stop.signal.addEventListener("abort", stop, { once: true });
    const probing = this.#probe(following.signal);
    try {
      const options = { prefix: true, startRevision: this.#revision + 1 } as const;
      const watch = this.#store.watch(this.#prefix, { ...options, signal: following.signal });
      for await (const { revision, events } of watch) {
        if (following.signal.aborted) return;
        this.#backoff.reset();
        let changed = false;
        for (const { type, kv } of events) changed = this.#apply(type, kv) || changed;
        this.#revision = Math.max(this.#revision, revision);
        this.#markCurrent(changed);
      }
    } finally {
      stop();
      this.#stop.signal.removeEventListener("abort", stop);
      await probing;
    }
  }

  #apply(type: "put" | "delete", kv: StoredPair): boolean {
    const key = keyOf(kv);
    const record = type === "put" ? parse(kv) : undefined;
    if (record === undefined) return this.#records.delete(key);
    const known = this.#records.get(key);
    if (known !== undefined && JSON.stringify(known) === JSON.stringify(record)) return false;
    this.#records.set(key, record);
    return true;
  }

  async #probe(signal: AbortSignal): Promise<void> {
    // No key has this prefix, which ends in `//`, so the probe is cheap with any number of records.
    const nowhere = `${this.#prefix}/`;
    for (;;) {
      await sleep(PROBE_EVERY_MS, signal);
      if (signal.aborted) return;
      try {
        await withDeadline(PROBE_TIMEOUT_MS, signal, (each) =>
          this.#store.range(nowhere, { prefix: true, signal: each }),
        );
        if (signal.aborted) return;
        this.#backoff.reset();
        this.#markCurrent(false);
      } catch {
        if (!signal.aborted) this.#markStale();
      }
    }
  }

  #markCurrent(changed: boolean): void {
    const turned = !this.#current;
    this.#current = true;
    this.#confirmedAt = performance.now();
    if (changed || turned) this.#onChange();
  }

  #markStale(): void {
    if (!this.#current || this.#stop.signal.aborted) return;
    this.#current = false;
    this.#onChange();
  }
}

function parse(pair: StoredPair): CachedRecord | undefined {
  const record = parseRecord(pair.value);
  return record === undefined ? undefined : { ...record, leased: pair.lease !== 0n };
}
