import { sleep } from "@flotilla/internal";
import type { Compare, KeyValue } from "@flotilla/kv";
import { RetryDelay } from "../../retry-delay.js";
import type { RegistryKeys } from "../keys.js";
import type { PlacementConstraint } from "../placement/placement-constraint.js";
import type { Records } from "../records.js";
import { ConcernedMachines } from "./concerned-machines.js";
import { type Entry, RecordCache, type Versioned } from "./record-cache.js";
import type { FeedBatch, RecordFeed } from "./record-feed.js";

export type { Versioned };

/** A record as a machine saves it on its disk. */
export interface SavedRecord extends Versioned<unknown> {
  readonly key: string;
}

export interface ClusterViewOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly constraints?: readonly PlacementConstraint[];
  /** Initial and maximum retry delay, in milliseconds. Defaults: 100 and 1,000. */
  readonly retryMs?: { readonly first: number; readonly max: number };
  /** If false, the view lists again after every reconnect, in case the store was restored. True by default. */
  readonly resume?: boolean;
  /** On a worker: the view has only the records that it follows, as long as a manager sends them. */
  readonly feed?: RecordFeed | undefined;
  readonly onError?: (error: unknown) => void;
}

type Listener = (concerned: Pick<ConcernedMachines, "has">) => void;

/** Timeout for the watch to catch up with a write, in milliseconds. */
const REACH_MS = 5_000;

/** After this many milliseconds without watch progress, the store is queried directly. */
const SILENT_MS = 500;
/** A feed reports only the revisions that concern the worker, so it is asked sooner. */
const FEED_SILENT_MS = 20;

/**
 * This node's cache of the cluster registry: one linearizable listing, then every change in order.
 * While the store is unavailable, the last known state remains and `connected` is false. Decisions
 * that need the newest state call {@link ClusterView.refresh}.
 */
export class ClusterView extends RecordCache implements AsyncDisposable {
  /** The rules that features derive from their records, for every planner of this view. */
  readonly constraints: readonly PlacementConstraint[];
  revision = 0;
  /** The newest revision that is known to have changed something here. */
  lastChange = 0;
  /**
   * Whether a watch is open. It may be open although the store is silent; heartbeats detect that.
   */
  connected = false;
  /** Whether the first listing has completed. */
  listed = false;
  /**
   * There was no listing yet, and the view shows the records that the machine saved before it restarted.
   * They lack most units of other machines.
   */
  isSaved = false;
  /** The view has only the records that this worker follows. A missing record may exist in the store. */
  isPartial = false;
  /** Counts the listings that began a watch. The store may have been restored before each. */
  watches = 0;
  /** When the present watch of the store began, by `performance.now()`. */
  watchedSince: number = Infinity;

  readonly #options: ClusterViewOptions;
  readonly #listeners = new Set<Listener>();
  readonly #abort = new AbortController();
  #running: Promise<void> | undefined;
  #listedRevision = 0;
  /** The number of keys below the prefix, readable or not. */
  #keyCount = 0;
  #reads = 0;
  #refreshing: Promise<unknown> | undefined;
  /** The feed, unless the view follows the store. */
  #feed: RecordFeed | undefined;

  constructor(options: ClusterViewOptions) {
    super(options.keys);
    this.#options = options;
    this.#feed = options.feed;
    this.constraints = options.constraints ?? [];
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Shows saved records until the first listing replaces them. */
  showSaved(records: readonly SavedRecord[]): void {
    if (this.listed) return;
    this.replaceAll(
      records.map(({ key, value, ...revisions }) => ({
        key: Buffer.from(key),
        value: Buffer.from(JSON.stringify(value)),
        ...revisions,
      })),
    );
    this.isSaved = true;
    this.#notify();
  }

  /** While the view shows saved records, sets or deletes one of this machine's own. The store is not written. */
  assume(key: string, value: string | undefined): void {
    if (!this.isSaved) return;
    const concerned = new ConcernedMachines();
    const entry = { key: Buffer.from(key), createRevision: 0, modRevision: 0 };
    const kv = value === undefined ? undefined : { ...entry, value: Buffer.from(value) };
    this.setRecord(entry.key, kv, concerned);
    this.#notify(concerned);
  }

  /** Resolves once the view shows records, whether listed or saved. */
  async filled(signal: AbortSignal): Promise<void> {
    while (!this.listed && !this.isSaved) {
      const changed = new AbortController();
      const stop = this.onChange(() => changed.abort());
      await sleep(REACH_MS, AbortSignal.any([signal, changed.signal]));
      stop();
      signal.throwIfAborted();
    }
  }

  /**
   * Calls `listener` after every change, and on connect and disconnect. Returns an unsubscribe
   * function.
   */
  onChange(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Makes a worker follow further topics, instead of those that `owner` gave before. Returns whether
   * the view has their records yet. A worker must not delete anything for lack of a record until then.
   */
  include(owner: string, topics: readonly string[]): boolean {
    const isCovered = this.#options.feed?.include(owner, topics) ?? true;
    return isCovered || (this.listed && !this.isPartial);
  }

  /**
   * Calls `read` while a worker's view has further topics. If no manager sends them in time, it
   * reads the view as it is. With `limit`, it waits until that aborts, even while it has no manager.
   */
  async including<T>(topics: readonly string[], read: () => T, limit?: AbortSignal): Promise<T> {
    if (!this.isPartial || (!this.connected && limit === undefined)) return read();
    const owner = `read ${++this.#reads}`;
    try {
      await this.#until(0, () => this.include(owner, topics), limit).catch(() => undefined);
      return read();
    } finally {
      this.include(owner, []);
    }
  }

  /**
   * Returns conditions that make a transaction fail if the store has a record of these kinds that is
   * newer than the view. They guard a deletion whose evidence is that no such record refers to the object.
   */
  noneNewer(...kinds: readonly (keyof Records)[]): Compare[] {
    return kinds.map((kind) => {
      const folder = this.#options.keys.of(kind, "");
      const key = Buffer.from(folder);
      const rangeEnd = Buffer.from(folder.replace(/\/$/, "0"));
      return { key, rangeEnd, target: "mod", result: "less", revision: this.revision + 1 };
    });
  }

  /** Asks the store, so that the view holds everything written before this call. */
  async refresh(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const { store, keys } = this.#options;
    if (this.#feed !== undefined) {
      const { revision } = await store.range(keys.cluster, options);
      return await this.#until(revision, () => this.#feed?.isSettled ?? true, options.signal);
    }
    if (this.connected && (await this.#catchUp(options))) return;
    const listing = await store.range(keys.prefix, { prefix: true, ...options });
    if (this.#feed !== undefined) return await this.refresh(options);
    if (listing.revision >= this.revision) this.#reset(listing.kvs, listing.revision);
  }

  /** Resolves once the view has seen `revision`, e.g. that of a write of one's own; rejects after 5 s. */
  reaches(revision: number, signal?: AbortSignal, silentMs?: number): Promise<void> {
    return this.#until(revision, () => true, signal, silentMs);
  }

  /** Waits for the watch to reach the store's present revision. Unlike a refresh, it never lists all keys. */
  async reachesStore(signal: AbortSignal): Promise<void> {
    const { store, keys } = this.#options;
    const { revision } = await store.range(keys.cluster, { signal });
    await this.reaches(revision, signal);
  }

  async #until(
    revision: number,
    isMet: () => boolean,
    given: AbortSignal | undefined,
    silentMs: number = this.#feed === undefined ? SILENT_MS : FEED_SILENT_MS,
  ): Promise<void> {
    const isDone = (): boolean => this.connected && this.revision >= revision && isMet();
    if (isDone()) return;
    const signal = given ?? AbortSignal.timeout(REACH_MS);
    await new Promise<void>((resolve, reject) => {
      let silence: NodeJS.Timeout;
      const listen = (ms: number, heard: number): void => {
        silence = setTimeout(() => {
          if (this.#feed !== undefined) this.#feed.sync(revision);
          else if (this.revision === heard) this.#refreshOnce();
          listen(Math.min(2 * ms, SILENT_MS), this.revision);
        }, ms);
      };
      listen(silentMs, this.revision);
      const finish = (): void => {
        clearTimeout(silence);
        stop();
        signal.removeEventListener("abort", onAbort);
      };
      const onAbort = (): void => {
        finish();
        reject(signal.reason as Error);
      };
      const stop = this.onChange(() => {
        if (!isDone()) return;
        finish();
        resolve();
      });
      if (signal.aborted) onAbort();
      else signal.addEventListener("abort", onAbort, { once: true });
    });
  }

  /**
   * Fetches only the keys that are newer than the view. Such a listing shows no deletions, but its count
   * covers all keys. Returns false, and changes nothing, if a key was deleted.
   */
  async #catchUp(options: { readonly signal?: AbortSignal }): Promise<boolean> {
    const { store, keys } = this.#options;
    const { watches } = this;
    const minModRevision = this.#appliedRevision + 1;
    const listing = await store.range(keys.prefix, { prefix: true, minModRevision, ...options });
    if (!this.connected || this.watches !== watches || this.#feed !== undefined) return false;
    // The watch has continued meanwhile.
    if (listing.revision < this.revision) return true;
    const applied = this.#appliedRevision;
    const newer = listing.kvs.filter(({ modRevision }) => modRevision > applied);
    const created = newer.filter(({ createRevision }) => createRevision > applied).length;
    if (listing.count !== this.#keyCount + created) return false;
    const concerned = new ConcernedMachines();
    for (const kv of newer) {
      this.setRecord(kv.key, kv, concerned);
      this.lastChange = Math.max(this.lastChange, kv.modRevision);
    }
    this.#keyCount = listing.count;
    this.#listedRevision = listing.revision;
    this.revision = listing.revision;
    this.#notify(concerned);
    return true;
  }

  /** Every change up to this revision is in the view, and no later one. */
  get #appliedRevision(): number {
    return Math.max(this.#listedRevision, this.lastChange);
  }

  /**
   * Refreshes the view, because the watch never reports a revision that changed nothing under the
   * prefix, such as that of a refused write. It never lists all keys: if one was deleted, the watch is only
   * late, and a listing would add to the load that delays it.
   */
  #refreshOnce(): void {
    if (!this.connected) return;
    this.#refreshing ??= this.#catchUp({ signal: this.#abort.signal })
      .catch(() => undefined)
      .finally(() => {
        this.#refreshing = undefined;
      });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    await Promise.all([this.#running, this.#refreshing]);
  }

  async #run(): Promise<void> {
    const retry = new RetryDelay(this.#options.retryMs ?? { first: 100, max: 1_000 });
    while (!this.#abort.signal.aborted) {
      try {
        await this.#followAny(() => retry.reset());
      } catch (error) {
        if (this.#abort.signal.aborted) return;
        this.#options.onError?.(error);
      }
      this.connected = false;
      this.#notify();
      await sleep(retry.next(), this.#abort.signal);
    }
  }

  /** Follows the feed if there is one, and the store for as long as no manager serves the feed. */
  async #followAny(onListed: () => void): Promise<void> {
    const { feed } = this.#options;
    const { signal } = this.#abort;
    if (feed === undefined) return await this.#follow(onListed, signal);
    const onBatch = (batch: FeedBatch): void => {
      if (!this.connected) onListed();
      this.#apply(batch);
    };
    await feed.follow(() => this.revision, onBatch, signal);
    const served = new AbortController();
    const until = AbortSignal.any([signal, served.signal]);
    void feed.untilServed(until).then(() => served.abort());
    this.#feed = undefined;
    try {
      await this.#follow(onListed, until);
    } catch (error) {
      if (!served.signal.aborted) throw error;
    } finally {
      this.#feed = feed;
      served.abort();
    }
  }

  #apply({ isListing, revision, records }: FeedBatch): void {
    const { prefix } = this.#options.keys;
    const entries = records.map(([name, createRevision = 0, modRevision = 0, text]) => {
      const key = Buffer.from(prefix + name);
      if (text === undefined) return { key };
      return { key, kv: { key, value: Buffer.from(text), createRevision, modRevision } };
    });
    if (isListing) {
      this.watches++;
      const kvs = entries.flatMap(({ kv }) => kv ?? []);
      this.#reset(kvs, revision, true);
      return;
    }
    const concerned = this.connected ? new ConcernedMachines() : ConcernedMachines.all();
    this.connected = true;
    for (const { key, kv } of entries) this.setRecord(key, kv, concerned);
    if (entries.length > 0) this.lastChange = revision;
    this.revision = revision;
    this.#notify(concerned);
  }

  /** Lists, then watches until the watch ends or fails. */
  async #follow(onListed: () => void, signal: AbortSignal): Promise<void> {
    const { store, keys } = this.#options;
    let listing = await store.range(keys.prefix, { prefix: true, signal });
    // A refresh may have overtaken this listing, so list again. A restored store stays behind
    // permanently.
    if (listing.revision < this.revision) {
      listing = await store.range(keys.prefix, { prefix: true, signal });
    }
    this.watches++;
    this.watchedSince = performance.now();
    this.#reset(listing.kvs, listing.revision);
    onListed();
    const batches = store.watch(keys.prefix, {
      prefix: true,
      startRevision: listing.revision + 1,
      progressNotify: true,
      resume: this.#options.resume ?? true,
      signal,
    });
    for await (const batch of batches) {
      const concerned = this.connected ? new ConcernedMachines() : ConcernedMachines.all();
      for (const event of batch.events) {
        // Skip events that a refresh has already applied.
        if (event.kv.modRevision <= this.#listedRevision) continue;
        this.setRecord(event.kv.key, event.type === "put" ? event.kv : undefined, concerned);
        if (event.type !== "put") this.#keyCount--;
        else if (event.kv.version === 1) this.#keyCount++;
        this.lastChange = event.kv.modRevision;
      }
      this.revision = Math.max(this.revision, batch.revision);
      this.connected = true;
      this.#notify(concerned);
    }
  }

  #reset(kvs: readonly Entry[], revision: number, isPartial = false): void {
    this.isPartial = isPartial;
    this.replaceAll(kvs);
    this.#keyCount = kvs.length;
    this.isSaved = false;
    this.lastChange = kvs.reduce((newest, kv) => Math.max(newest, kv.modRevision), 0);
    this.#listedRevision = revision;
    this.revision = revision;
    this.connected = true;
    this.listed = true;
    this.#notify();
  }

  #notify(concerned = ConcernedMachines.all()): void {
    for (const listener of this.#listeners) listener(concerned);
  }
}
