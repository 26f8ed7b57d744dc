import type { KeyValue, KeyValuePair } from "@flotilla/kv";
import { sleep } from "../sleep.js";
import { ConcernedMachines } from "./concerned-machines.js";
import { type RegistryKeys, splitKey } from "./keys.js";
import type { PlacementConstraint } from "./placement-constraint.js";
import { RecordDecoder } from "./record-decoder.js";
import type { FeedBatch, RecordFeed } from "./record-feed.js";
import { type Records, textOf } from "./records.js";
import { ViewChanges } from "./view-changes.js";

/** A record with the revisions that guard writes based on it. */
export interface Versioned<T> {
  readonly value: T;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** A record as a machine saves it on its disk. */
export interface SavedRecord extends Versioned<unknown> {
  readonly key: string;
}

type Entry = Pick<KeyValuePair, "key" | "value" | "createRevision" | "modRevision">;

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

const NONE: ReadonlySet<string> = new Set();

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
export class ClusterView implements AsyncDisposable {
  /** Records by kind, then by the rest of their key. For machines and states use the fields below. */
  readonly records: RecordMaps;
  readonly units: Map<string, Versioned<Records["unit"]>>;
  readonly desired: Map<string, Versioned<Records["desired"]>>;
  readonly schedule: Map<string, Versioned<Records["schedule"]>>;
  /**
   * Machine records with their overrides applied. The revisions are those of the machine's own
   * record.
   */
  readonly machines: Map<string, Versioned<Records["machine"]>> = new Map();
  readonly overrides: Map<string, Versioned<Records["override"]>>;
  readonly rollouts: Map<string, Versioned<Records["rollout"]>>;
  readonly finished: Map<string, Versioned<Records["finished"]>>;
  readonly failures: Map<string, Versioned<Records["failure"]>>;
  readonly timers: Map<string, Versioned<Records["timer"]>>;
  readonly tokens: Map<string, Versioned<Records["token"]>>;
  /** The rules that features derive from their records, for every planner of this view. */
  readonly constraints: readonly PlacementConstraint[];
  /** Unit name → machine ID → state. */
  readonly states: Map<string, Map<string, Versioned<Records["state"]>>> = new Map();
  /** Keys below the prefix whose value is damaged or has a newer format, such as `desired/web.service`. */
  readonly unreadable: Set<string> = new Set();
  /** The text of those records, for workers that may be able to read them. */
  readonly unreadableValues: Map<string, Versioned<string>> = new Map();
  engine: Versioned<string> | undefined;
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

  readonly #options: ClusterViewOptions;
  readonly #listeners = new Set<Listener>();
  readonly #followers: ViewChanges[] = [];
  readonly #abort = new AbortController();
  #running: Promise<void> | undefined;
  #listedRevision = 0;
  /** The number of keys below the prefix, readable or not. */
  #keyCount = 0;
  /** Machine ID → the names of the units that are scheduled to it. */
  readonly #scheduledOn = new Map<string, Set<string>>();
  readonly #changeCounts = new Map<keyof Records, number>();
  readonly #decoder: RecordDecoder;
  #listings = 0;
  #asking: Promise<void> | undefined;
  /** The feed, unless the view follows the store. */
  #feed: RecordFeed | undefined;
  #onRecord: ((key: string | undefined) => void) | undefined;

  constructor(options: ClusterViewOptions) {
    const { kinds } = options.keys;
    this.#options = options;
    this.#feed = options.feed;
    this.#decoder = new RecordDecoder(kinds);
    this.constraints = options.constraints ?? [];
    this.records = Object.fromEntries(
      Object.keys(kinds).map((kind) => [kind, new Map()]),
    ) as RecordMaps;
    this.units = this.records.unit;
    this.desired = this.records.desired;
    this.schedule = this.records.schedule;
    this.overrides = this.records.override;
    this.rollouts = this.records.rollout;
    this.finished = this.records.finished;
    this.failures = this.records.failure;
    this.timers = this.records.timer;
    this.tokens = this.records.token;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Shows saved records until the first listing replaces them. */
  showSaved(records: readonly SavedRecord[]): void {
    if (this.listed) return;
    this.#replace(
      records.map(({ key, value, ...revisions }) => ({
        key: Buffer.from(key),
        value: Buffer.from(JSON.stringify(value)),
        ...revisions,
      })),
    );
    this.isSaved = true;
    this.#tell();
  }

  /** While the view shows saved records, sets or deletes one of this machine's own. The store is not written. */
  assume(key: string, value: string | undefined): void {
    if (!this.isSaved) return;
    const concerned = new ConcernedMachines();
    const entry = { key: Buffer.from(key), createRevision: 0, modRevision: 0 };
    const kv = value === undefined ? undefined : { ...entry, value: Buffer.from(value) };
    this.#set(entry.key, kv, concerned);
    this.#tell(concerned);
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
   * Sets the one listener that gets the key, below the prefix, of each record that changes. It gets
   * undefined before a listing replaces all records.
   */
  onRecord(listener: (key: string | undefined) => void): void {
    this.#onRecord = listener;
  }

  /** Yields the keys of all records, below the prefix. */
  *keys(): Generator<string> {
    const { kinds } = this.#options.keys;
    for (const kind of Object.keys(kinds) as (keyof Records)[]) {
      for (const name of this.records[kind].keys()) yield `${kinds[kind].folder}/${name}`;
    }
    for (const [unit, states] of this.states) {
      for (const machine of states.keys()) yield `${kinds.state.folder}/${unit}/${machine}`;
    }
    yield* this.unreadable;
  }

  /**
   * Makes a worker follow further topics, instead of those that `owner` gave before. Returns whether
   * the view has their records yet. A worker must not delete anything for lack of a record until then.
   */
  include(owner: string, topics: readonly string[]): boolean {
    const isCovered = this.#options.feed?.include(owner, topics) ?? true;
    return isCovered || (this.listed && !this.isPartial);
  }

  /** Returns a tracker of which records have changed. It cannot be unsubscribed. */
  follow(): ViewChanges {
    const changes = new ViewChanges();
    this.#followers.push(changes);
    return changes;
  }

  /** Returns the names of the units that are scheduled to a machine. The set changes with the view. */
  scheduledOn(machine: string): ReadonlySet<string> {
    return this.#scheduledOn.get(machine) ?? NONE;
  }

  /** Returns a number that grows whenever a record of one of these kinds may have changed. */
  versionOf(...kinds: readonly (keyof Records)[]): number {
    return kinds.reduce((sum, kind) => sum + (this.#changeCounts.get(kind) ?? 0), this.#listings);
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
          else if (this.revision === heard) this.#ask();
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
      this.#set(kv.key, kv, concerned);
      this.lastChange = Math.max(this.lastChange, kv.modRevision);
    }
    this.#keyCount = listing.count;
    this.#listedRevision = listing.revision;
    this.revision = listing.revision;
    this.#tell(concerned);
    return true;
  }

  /** Every change up to this revision is in the view, and no later one. */
  get #appliedRevision(): number {
    return Math.max(this.#listedRevision, this.lastChange);
  }

  /**
   * Refreshes the view, because the watch never reports a revision that changed nothing under the
   * prefix, such as that of a refused write.
   */
  #ask(): void {
    if (!this.connected) return;
    this.#asking ??= this.refresh({ signal: this.#abort.signal })
      .catch(() => undefined)
      .finally(() => {
        this.#asking = undefined;
      });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    await Promise.all([this.#running, this.#asking]);
  }

  async #run(): Promise<void> {
    const { first, max } = this.#options.retryMs ?? { first: 100, max: 1_000 };
    let pause = first;
    while (!this.#abort.signal.aborted) {
      try {
        await this.#followAny(() => {
          pause = first;
        });
      } catch (error) {
        if (this.#abort.signal.aborted) return;
        this.#options.onError?.(error);
      }
      this.connected = false;
      this.#tell();
      await sleep(pause, this.#abort.signal);
      pause = Math.min(pause * 2, max);
    }
  }

  /** Follows the feed if there is one, and the store for as long as no manager serves the feed. */
  async #followAny(onListed: () => void): Promise<void> {
    const { feed } = this.#options;
    const { signal } = this.#abort;
    if (feed === undefined) return await this.#follow(onListed, signal);
    const onBatch = (batch: FeedBatch): void => {
      if (batch.isListing) onListed();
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
    const concerned = new ConcernedMachines();
    for (const { key, kv } of entries) this.#set(key, kv, concerned);
    if (entries.length > 0) this.lastChange = revision;
    this.revision = revision;
    this.#tell(concerned);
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
        this.#set(event.kv.key, event.type === "put" ? event.kv : undefined, concerned);
        if (event.type !== "put") this.#keyCount--;
        else if (event.kv.version === 1) this.#keyCount++;
        this.lastChange = event.kv.modRevision;
      }
      this.revision = Math.max(this.revision, batch.revision);
      this.connected = true;
      this.#tell(concerned);
    }
  }

  #replace(kvs: readonly Entry[]): void {
    for (const map of Object.values(this.records)) map.clear();
    this.#onRecord?.(undefined);
    this.unreadable.clear();
    this.unreadableValues.clear();
    this.machines.clear();
    this.states.clear();
    this.engine = undefined;
    this.#scheduledOn.clear();
    for (const follower of this.#followers) follower.reset();
    const concerned = ConcernedMachines.all();
    for (const kv of kvs) this.#set(kv.key, kv, concerned);
    this.#listings++;
  }

  #reset(kvs: readonly Entry[], revision: number, isPartial = false): void {
    this.isPartial = isPartial;
    this.#replace(kvs);
    this.#keyCount = kvs.length;
    this.isSaved = false;
    this.lastChange = kvs.reduce((newest, kv) => Math.max(newest, kv.modRevision), 0);
    this.#listedRevision = revision;
    this.revision = revision;
    this.connected = true;
    this.listed = true;
    this.#tell();
  }

  #set(key: Uint8Array, kv: Entry | undefined, concerned: ConcernedMachines): void {
    const [folder = "", ...rest] = this.#split(key);
    const versioned = <T>(value: T | undefined): Versioned<T> | undefined =>
      kv === undefined || value === undefined
        ? undefined
        : { value, createRevision: kv.createRevision, modRevision: kv.modRevision };
    if (folder === "engine") this.engine = versioned(kv && Buffer.from(kv.value).toString("utf8"));
    if (folder === "engine") this.#onRecord?.(folder);
    const [name, machine] = rest;
    const kind = this.#options.keys.kindIn(folder);
    if (name === undefined || kind === undefined) return;
    for (const follower of this.#followers) follower.changed(this.#options.keys.kinds[kind], name);
    this.#changeCounts.set(kind, (this.#changeCounts.get(kind) ?? 0) + 1);
    concerned.note(this, kind, name, machine);
    const record = versioned(kv && this.#decoder.decode(kind, kv.value));
    const id = rest.join("/");
    const path = `${folder}/${id}`;
    const unreadable = record === undefined ? versioned(kv && textOf(kv.value)) : undefined;
    if (unreadable !== undefined) this.unreadable.add(path);
    else this.unreadable.delete(path);
    remember(this.unreadableValues, path, unreadable);
    this.#onRecord?.(path);
    if (kind !== "state") {
      if (kind === "schedule") this.#index(id, false);
      remember<unknown>(this.records[kind], id, record);
      if (kind === "schedule") this.#index(id, true);
      if (kind === "machine" || kind === "override") this.#combine(id);
    } else if (machine !== undefined) {
      const byMachine = this.states.get(name) ?? new Map();
      remember(byMachine, machine, record);
      remember(this.states, name, byMachine.size === 0 ? undefined : byMachine);
    }
    concerned.note(this, kind, name, machine);
  }

  /** Adds a unit to the set of the machine that it is scheduled to, or removes it. */
  #index(unit: string, isThere: boolean): void {
    const machine = this.schedule.get(unit)?.value.machine;
    if (machine === undefined) return;
    const units = this.#scheduledOn.get(machine) ?? new Set();
    if (isThere) units.add(unit);
    else units.delete(unit);
    remember(this.#scheduledOn, machine, units.size === 0 ? undefined : units);
  }

  #combine(machine: string): void {
    const own = this.records.machine.get(machine);
    const override = this.overrides.get(machine)?.value;
    if (own === undefined) this.machines.delete(machine);
    else if (override === undefined) this.machines.set(machine, own);
    else {
      const { metadata: changed, ...rest } = override;
      const all = Object.entries({ ...own.value.metadata, ...changed });
      const metadata = Object.fromEntries(all.filter(([, value]) => value !== ""));
      this.machines.set(machine, { ...own, value: { ...own.value, ...rest, metadata } });
    }
  }

  #split(key: Uint8Array): readonly string[] {
    return splitKey(this.#options.keys, textOf(key));
  }

  #tell(concerned = ConcernedMachines.all()): void {
    for (const listener of this.#listeners) listener(concerned);
  }
}

type RecordMaps = { readonly [K in keyof Records]: Map<string, Versioned<Records[K]>> };

function remember<T>(map: Map<string, T>, name: string, value: T | undefined): void {
  if (value === undefined) map.delete(name);
  else map.set(name, value);
}
