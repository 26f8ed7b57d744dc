import type {
  Bytes,
  LeaseId,
  PrefixUsage,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AuthAction, Command, CommandResult } from "@flotilla/kv-client/internal";
import type { AppliedEntry, OpenStoredState, StateChunks } from "@flotilla/raft/node";
import { decodeAlarm, encodeAlarm } from "../alarms/alarm-codec.js";
import { AlarmState } from "../alarms/alarm-state.js";
import { loadAuth, saveAuth } from "../auth/auth-records.js";
import { AuthState } from "../auth/auth-state.js";
import { authorize } from "../auth/authorize.js";
import { tokenAt } from "../auth/token-provider.js";
import type { LeaseSource } from "../lease/types.js";
import { loadLimits, saveLimits } from "../limits/limit-records.js";
import { LimitState, usageOf } from "../limits/limit-state.js";
import type { WatchSource } from "../watch/types.js";
import { applyCommand } from "./apply.js";
import { checkRange } from "./check.js";
import { hashSteps } from "./hash.js";
import { newChanges, visitHistory } from "./history/history.js";
import { revisionFreeing } from "./history/history-size.js";
import type { RevisionChanges } from "./history/revision-changes.js";
import { inRange, keyBytes, toRange } from "./key-range.js";
import { Keyspace } from "./keyspace.js";
import type { LeaseTtl } from "./lease-table.js";
import { type RangeChunk, rangeChunks } from "./range/chunks.js";
import { evaluateRange, shortRange } from "./range/range.js";
import { readSnapshot } from "./snapshot/reader.js";
import { SnapshotStream } from "./snapshot/stream.js";
import { type SnapshotWriter, writeSnapshot } from "./snapshot/writer.js";
import { type Steps, Turns, type TurnsOptions } from "./turns.js";
import type { LeaseChange, LeaseRecord, RevisionEvents, Store } from "./types.js";
import { VersionPlaces } from "./versions/version-places.js";
import { applyDecided, checkDecided, decide } from "./write.js";

/** History changes per step if values may be on disk. Each change can need two reads. */
const DISK_CHANGES = 50;

/** Changes scrubbed in one step: a quarter of a millisecond. */
const SCRUB_CHANGES = 200;

/** Estimated index memory per key: its string and its slot in a node. */
const KEY_BYTES = 96;

/** Default memory budget for keys and values. */
const MEMORY_BYTES = 1024 ** 3;

/** Store options: scheduling of long-running work, and the memory budget. */
export interface MvccStoreOptions extends TurnsOptions {
  /**
   * Bytes of keys and values that are kept in memory; 1 GiB by default. Beyond it values of 64 bytes and more
   * are read from the newest snapshot's file, where there is one.
   */
  readonly memoryBytes?: number;
}

/** Placeholder result for log entries without a command, such as a leader's no-op. Unused. */
const NOTHING: CommandResult = { type: "error", error: new KvError("internal", "no command") };

/**
 * The in-memory store with etcd's semantics. It is deterministic and synchronous, and has no clock.
 *
 * Returned keys and values are views of its memory. They stay valid indefinitely, but must not be
 * modified or transferred to a worker. Copy them before passing them to outside code.
 *
 * A compaction takes effect immediately. Its memory is freed later, in turns of a few milliseconds,
 * except for versions that an earlier snapshot, range or hash is still reading.
 *
 * @example
 * ```ts
 * const store = new MvccStore();
 * const key = Buffer.from("greeting");
 * const value = Buffer.from("ahoy");
 * store.apply([{ index: 1, term: 1, command: { type: "put", request: { key, value } } }]);
 * store.range({ key }).kvs[0]?.modRevision; // 2
 * ```
 */
export class MvccStore implements Store, WatchSource, LeaseSource {
  onCommit: ((revisions: readonly RevisionEvents[]) => void) | undefined;
  onLease: ((change: LeaseChange) => void) | undefined;
  /** For the token provider: called after a change of users, roles or logins is applied. */
  onAuth: ((change: AuthAction, index: number) => void) | undefined;
  /** For the watch hub: like `onCommit`, but events are built lazily. */
  onChanges: ((revisions: readonly RevisionChanges[]) => void) | undefined;
  /** For the watch hub: called after a snapshot has replaced the state. */
  onRestore: (() => void) | undefined;

  readonly #turns: Turns;
  readonly #memoryBytes: number;
  #keyspace = new Keyspace();
  #auth = new AuthState();
  #alarms = new AlarmState();
  #limits = new LimitState();
  #appliedIndex = 0;
  #appliedTerm = 0;
  #scrubbing = false;
  #scrubWaiters: (() => void)[] = [];

  constructor(options: MvccStoreOptions = {}) {
    this.#turns = new Turns(options);
    this.#memoryBytes = options.memoryBytes ?? MEMORY_BYTES;
    this.#watchPins();
  }

  get revision(): number {
    return this.#keyspace.revision;
  }

  get compactRevision(): number {
    return this.#keyspace.compactRevision;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get appliedTerm(): number {
    return this.#appliedTerm;
  }

  /** Users and roles. Only commands may change them. */
  get auth(): AuthState {
    return this.#auth;
  }

  /** The active alarms. Only commands may change them. */
  get alarms(): AlarmState {
    return this.#alarms;
  }

  /** Per-prefix limits. Only commands may change them. */
  get limits(): LimitState {
    return this.#limits;
  }

  /** Returns the limited prefixes in order, with their current usage. */
  limitUsages(): readonly PrefixUsage[] {
    return this.#limits.list().map((limited) => usageOf(this.#keyspace, limited));
  }

  get sizeBytes(): number {
    return this.#keyspace.table.bytes;
  }

  /** The part of `sizeBytes` that the current keys and values take. The rest is history. */
  get liveBytes(): number {
    return this.#keyspace.index.liveBytes({ from: "", to: null });
  }

  /** Returns the revision to compact to, in order to free about this many bytes of history. */
  revisionFreeing(bytes: number): number {
    return revisionFreeing(this.#keyspace, bytes);
  }

  /**
   * Bytes of memory and disk reserved for keys and versions (etcd's `dbSize`), including free
   * space.
   */
  get dbSize(): number {
    return this.#keyspace.table.reservedBytes + this.#indexBytes;
  }

  /**
   * The part of `dbSize` in use (etcd's `dbSizeInUse`), which counts towards the quota. The
   * overhead is up to 63 bytes per version and {@link KEY_BYTES} per key.
   */
  get dbSizeInUse(): number {
    return this.#keyspace.table.usedBytes + this.#indexBytes;
  }

  get #indexBytes(): number {
    return this.#keyspace.index.size * KEY_BYTES;
  }

  /** Live keys and kept versions. */
  get stats(): {
    readonly keys: number;
    readonly versions: number;
    /** Operation counts since this member started or was last restored. */
    readonly ranges: number;
    readonly puts: number;
    readonly deletes: number;
    /** Transactions with more than one operation. */
    readonly txns: number;
    readonly leasesGranted: number;
    readonly leasesRevoked: number;
  } {
    const { index, table, ranges, puts, deletes, txns } = this.#keyspace;
    const { leasesGranted, leasesRevoked } = this.#keyspace;
    const done = { ranges, puts, deletes, txns, leasesGranted, leasesRevoked };
    return { keys: index.live, versions: table.size, ...done };
  }

  apply(entries: readonly AppliedEntry<Command>[]): readonly CommandResult[] {
    const start = this.#keyspace.log.end;
    const results: CommandResult[] = [];
    for (const entry of entries) {
      const { term } = entry;
      if (term !== this.#appliedTerm) this.onLease?.({ type: "term-began", term });
      results.push(this.#applyEntry(entry));
      this.#appliedIndex = entry.index;
      this.#appliedTerm = entry.term;
    }
    this.#notify(start);
    this.#startScrub();
    return results;
  }

  range(request: RangeRequest): RangeResult {
    checkRange(request);
    this.#keyspace.ranges++;
    return evaluateRange(this.#keyspace, request);
  }

  /** Like `range`, for small, fast results. Returns null if `rangeChunks` must be used instead. */
  shortRange(request: RangeRequest): RangeResult | null {
    checkRange(request);
    const result = shortRange(this.#keyspace, request);
    if (result !== null) this.#keyspace.ranges++;
    return result;
  }

  /**
   * Like `range`, in chunks, for results of any size. All chunks reflect the state when the first
   * was requested. See {@link RangeChunk}.
   */
  rangeChunks(
    request: RangeRequest,
    options: { readonly chunkBytes?: number } = {},
  ): AsyncGenerator<RangeChunk, void, undefined> {
    this.#keyspace.ranges++;
    return rangeChunks(this.#keyspace, this.#turns, request, options.chunkBytes);
  }

  /** Runs a transaction that changes nothing. */
  readTxn(request: TxnRequest): TxnResult {
    const decided = decide(this.#keyspace, request);
    checkDecided(this.#keyspace, decided);
    if (decided.ops.length > 1) this.#keyspace.txns++;
    return applyDecided(this.#keyspace, decided);
  }

  lease(id: LeaseId): LeaseRecord | undefined {
    const { leases } = this.#keyspace;
    const ttl = leases.ttl(id);
    return ttl === undefined ? undefined : { id, ttl, keys: leases.keys(id).map(keyBytes) };
  }

  /** The keys attached to a lease, as latin1 strings in no order. Valid until the next change. */
  leaseKeys(id: LeaseId): ReadonlySet<string> {
    return this.#keyspace.leases.keySet(id);
  }

  leases(): readonly LeaseRecord[] {
    return [...this.#keyspace.leases].map(({ id }) => this.lease(id)!);
  }

  leaseTtls(): Iterable<LeaseTtl> {
    return this.#keyspace.leases;
  }

  history(
    key: Bytes,
    rangeEnd: Bytes | undefined,
    startRevision: number,
    options: { readonly prevKv: boolean; readonly maxRevisions: number },
  ): readonly RevisionEvents[] {
    const range = toRange(key, rangeEnd);
    const found: RevisionEvents[] = [];
    let next = startRevision;
    while (next <= this.revision && found.length < options.maxRevisions) {
      next = this.scanHistory(next, 1, (changes) => {
        const events = eventsWhere(changes, (changed) => inRange(range, changed));
        if (events.length === 0) return;
        const shown = events.map((event) =>
          options.prevKv ? { ...event } : { type: event.type, kv: event.kv, prevKv: null },
        );
        found.push({ revision: changes.revision, events: shown });
      });
    }
    return found;
  }

  scanHistory(
    startRevision: number,
    maxChanges: number,
    visit: (changes: RevisionChanges) => void,
  ): number {
    const keyspace = this.#keyspace;
    if (startRevision < keyspace.compactRevision) throw new KvError("compacted");
    const { log, table } = keyspace;
    const most = table.disk.isEmpty ? maxChanges : Math.min(maxChanges, DISK_CHANGES);
    const end = visitHistory(keyspace, log.find(startRevision), most, visit);
    return end < log.end ? table.mod(log.at(end)) : keyspace.revision + 1;
  }

  async hash(revision: number): Promise<{
    readonly hash: number;
    readonly revision: number;
    readonly compactRevision: number;
  }> {
    const { compactRevision } = this;
    const keyspace = this.#keyspace;
    const at = revision > 0 ? revision : this.revision;
    if (at > this.revision) throw new KvError("future-revision");
    if (at < compactRevision) throw new KvError("compacted");
    const moment = { revision: at, compactRevision };
    const pin = keyspace.pins.add(compactRevision);
    try {
      return { hash: await this.#turns.run(hashSteps(keyspace, moment)), ...moment };
    } finally {
      pin.release();
    }
  }

  snapshot(): StateChunks {
    const keyspace = this.#keyspace;
    const { table, revision } = keyspace;
    const places = new VersionPlaces(table, table.memoryBytes > this.#memoryBytes);
    return this.#stream(
      (_, moment) => writeSnapshot(keyspace, moment, places),
      async (open) => {
        if (places.isEmpty) table.disk.release();
        else await this.#leaveOnDisk(keyspace, places, revision, open);
      },
    );
  }

  /**
   * Streams the current state in the format of `write`, one chunk per step. Later commands do not
   * affect it. Several snapshots may be read at once. Each prevents later compactions from freeing
   * its versions until it is finished or abandoned. Rejects with KvError `cancelled` once `restore`
   * has replaced the state.
   */
  snapshotBy(write: SnapshotWriter): AsyncIterableIterator<Uint8Array> {
    return this.#stream(write);
  }

  #stream(
    write: SnapshotWriter,
    stored?: (open: OpenStoredState) => Promise<void>,
  ): SnapshotStream {
    const keyspace = this.#keyspace;
    const { revision, compactRevision } = this;
    const leases = keyspace.leases.view();
    const chunks = write(keyspace, {
      revision,
      compactRevision,
      appliedIndex: this.#appliedIndex,
      appliedTerm: this.#appliedTerm,
      leases,
      auth: saveAuth(this.#auth),
      alarms: this.#alarms.list().map(encodeAlarm),
      limits: saveLimits(this.#limits),
    });
    return new SnapshotStream({
      chunks,
      pin: keyspace.pins.add(compactRevision),
      turns: this.#turns,
      ended: () => leases.close(),
      ...(stored === undefined ? {} : { stored }),
    });
  }

  /** Releases the memory of versions that can now be read from a durable snapshot. */
  async #leaveOnDisk(
    keyspace: Keyspace,
    places: VersionPlaces,
    revision: number,
    open: OpenStoredState,
  ): Promise<void> {
    const state = await open();
    if (keyspace !== this.#keyspace) {
      state.close();
      return;
    }
    const file = keyspace.table.disk.open(state);
    if (file === null) return;
    this.#turns.start(places.moveSteps(file, state, revision), () => this.#startScrub());
  }

  /**
   * Builds the new state separately and swaps it in when complete. If this rejects (KvError
   * `corrupt`), the old state is intact.
   */
  async restore(
    chunks: AsyncIterable<Uint8Array>,
    at: { index: number; term: number },
    open?: OpenStoredState,
  ): Promise<void> {
    const disk = open === undefined ? null : { memoryBytes: this.#memoryBytes, open };
    const { keyspace, auth, alarms, limits } = await readSnapshot(chunks, this.#turns, disk);
    this.#use(keyspace);
    this.#auth = loadAuth(auth);
    this.#alarms = new AlarmState();
    for (const { member, type } of alarms.map(decodeAlarm)) {
      this.#alarms.apply({ action: "activate", member, alarm: type });
    }
    this.#limits = loadLimits(limits);
    this.#appliedIndex = at.index;
    this.#appliedTerm = at.term;
    this.onLease?.({ type: "restored" });
    this.onRestore?.();
    this.#settleScrub();
  }

  /** Resolves when everything that compactions so far made unreadable is freed. */
  async scrubbed(): Promise<void> {
    if (this.#keyspace.isScrubbed) return;
    await new Promise<void>((resolve) => {
      this.#scrubWaiters.push(resolve);
      this.#startScrub();
    });
  }

  /**
   * Compacts memory without blocking other work. Afterwards at most a quarter of the bytes reserved
   * for keys and values is unused, apart from pinned data.
   */
  async defragment(): Promise<void> {
    this.#keyspace.table.gather();
    await this.scrubbed();
  }

  #applyEntry({ command, term, index }: AppliedEntry<Command>): CommandResult {
    if (command === null) return NOTHING;
    try {
      authorize(this.#auth, command, (id) => this.#keyspace.leases.keys(id).map(keyBytes));
      const plain = command.type === "authored" ? command.command : command;
      this.#alarms.check(plain);
      if (plain.type === "auth") return this.#applyAuth(plain.change, index);
      if (plain.type === "alarm") {
        return { type: "alarm", revision: this.revision, alarms: this.#alarms.apply(plain.change) };
      }
      if (plain.type === "limit") {
        this.#limits.set(plain.change);
        return { type: "limit", revision: this.revision };
      }
      const { onLease: onLeaseChange } = this;
      return applyCommand(this.#keyspace, plain, term, { limits: this.#limits, onLeaseChange });
    } catch (error) {
      if (!KvError.is(error)) throw error;
      return { type: "error", error };
    }
  }

  #applyAuth(change: AuthAction, index: number): CommandResult {
    this.#auth.apply(change);
    this.onAuth?.(change, index);
    const token = change.action === "authenticate" ? tokenAt(change.token, index) : "";
    return { type: "auth", revision: this.revision, token };
  }

  #notify(start: number): void {
    if (this.#keyspace.log.end === start) return;
    if (this.onChanges === undefined && this.onCommit === undefined) return;
    const changes = newChanges(this.#keyspace, start);
    this.onChanges?.(changes);
    this.onCommit?.(
      changes.map((change) => ({
        revision: change.revision,
        events: eventsWhere(change, () => true),
      })),
    );
  }

  /** Switches to a new keyspace and cancels the readers of the old one. */
  #use(keyspace: Keyspace): void {
    this.#keyspace.onUnpinned = undefined;
    this.#keyspace.pins.break();
    this.#keyspace.table.disk.close();
    this.#keyspace = keyspace;
    this.#watchPins();
  }

  #watchPins(): void {
    this.#keyspace.onUnpinned = () => this.#startScrub();
  }

  #startScrub(): void {
    if (this.#scrubbing || !this.#keyspace.needsScrub) return;
    this.#scrubbing = true;
    this.#turns.start(this.#scrubSteps(), () => {
      this.#scrubbing = false;
      if (this.#keyspace.isScrubbed) this.#settleScrub();
    });
  }

  *#scrubSteps(): Steps<void> {
    while (this.#keyspace.needsScrub) {
      this.#keyspace.scrub(SCRUB_CHANGES);
      yield;
    }
  }

  #settleScrub(): void {
    for (const resolve of this.#scrubWaiters.splice(0)) resolve();
  }
}

function eventsWhere(changes: RevisionChanges, wants: (key: string) => boolean) {
  const events = [];
  for (let i = 0; i < changes.size; i++) {
    if (wants(changes.keyAt(i))) events.push(changes.eventAt(i));
  }
  return events;
}
