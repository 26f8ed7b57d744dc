import type { Bytes, LeaseId } from "@flotilla/kv-client";
import { RevisionLog } from "./history/revision-log.js";
import { KeyIndex } from "./index/key-index.js";
import { isLive, rowOf } from "./index/key-index-node.js";
import type { Key, KeyRange } from "./key-range.js";
import { LeaseTable } from "./lease-table.js";
import { Pins } from "./pins.js";
import type { Steps } from "./turns.js";
import { type NewVersion, NO_ROW, type Row, VersionTable } from "./versions/version-table.js";

/** Versions processed per step when ordering a loaded snapshot. */
const LOAD_STEP = 16_384;

/**
 * The store's keys and leases: every retained version, ordered by key (`index`) and by revision
 * (`log`). Writes are applied directly under the next revision, which `commit()` makes current.
 * There is no rollback, so callers must check first that a write cannot fail.
 */
export class Keyspace {
  readonly table: VersionTable = new VersionTable();
  readonly index: KeyIndex = new KeyIndex((row) => this.table.length(row));
  readonly log: RevisionLog = new RevisionLog(this.table);
  readonly leases: LeaseTable = new LeaseTable();
  revision = 1;
  compactRevision = 0;
  /** Operation counts since this keyspace was created. */
  ranges = 0;
  puts = 0;
  deletes = 0;
  /** Transactions of more than one operation. */
  txns = 0;
  leasesGranted = 0;
  leasesRevoked = 0;
  /** Changes made under the next revision. */
  #changes = 0;
  /** The next log position to scrub, and the revision up to which scrubbing frees versions. */
  #scrubbed = 0;
  #scrubFloor = 0;
  /** Called when a pin is released, so that more can be freed. */
  onUnpinned: (() => void) | undefined;
  readonly pins: Pins = new Pins(() => this.onUnpinned?.());

  /** True between the first write of a command and its `commit()`. */
  get isWriting(): boolean {
    return this.#changes > 0;
  }

  /** The newest row of a key that is not deleted, or NO_ROW. */
  newest(key: Key): Row {
    const entry = this.index.get(key);
    return entry !== undefined && isLive(entry) ? entry : NO_ROW;
  }

  /** Returns the key's row at `revision`, searching back from `newest`, or NO_ROW if none. */
  rowAt(newest: Row, revision: number): Row {
    const { table } = this;
    let row = newest;
    while (row !== NO_ROW && table.mod(row) > revision) row = table.previous(row);
    return row === NO_ROW || table.isTombstone(row) ? NO_ROW : row;
  }

  /** Writes a value. The lease, if any, must exist. */
  put(key: Key, keyBytes: Bytes, value: Bytes, lease: LeaseId): void {
    const { index, table } = this;
    const entry = index.seek(key);
    const previous = entry === undefined ? NO_ROW : rowOf(entry);
    const exists = entry !== undefined && isLive(entry);
    const mod = this.revision + 1;
    const stored = index.searchKey;
    const row = table.add({
      key: stored,
      keyBytes,
      value,
      mod,
      sub: this.#changes,
      create: exists ? table.create(previous) : mod,
      version: exists ? table.version(previous) + 1 : 1,
      lease,
      previous,
    });
    if (exists) this.#detach(previous, stored);
    if (lease !== 0n) this.leases.attach(lease, stored);
    index.place(row);
    this.#record(row);
    this.puts++;
  }

  /** Deletes a key that exists. */
  remove(key: Key): void {
    const { index } = this;
    const previous = rowOf(index.seek(key)!);
    index.place(~this.#addTombstone(previous, index.searchKey));
  }

  /** Deletes every key of an interval, and returns their number. A million take about half a second. */
  removeAll(range: KeyRange): number {
    return this.index.deleteLive(range, (row, key) => this.#addTombstone(row, key));
  }

  /** Ends the writes of one command: they become the next revision, if there were any. */
  commit(): void {
    if (this.#changes === 0) return;
    this.revision++;
    this.#changes = 0;
  }

  /** Makes reads before `revision` fail. `scrub` later frees the versions that only they saw. */
  compact(revision: number): void {
    this.compactRevision = revision;
  }

  /** True while there are unreachable versions to free or sparse memory to compact. */
  get needsScrub(): boolean {
    this.#updateScrubFloor();
    return this.#hasGarbage || this.table.hasSparse;
  }

  /** True once all compacted versions are freed and none is pinned. */
  get isScrubbed(): boolean {
    return !this.needsScrub && this.#scrubFloor === this.compactRevision;
  }

  /** Does one scrubbing step: frees about `changes` changes, or moves up to half a MiB. */
  scrub(changes: number): void {
    this.#updateScrubFloor();
    if (!this.#hasGarbage) {
      this.table.evacuate();
      return;
    }
    for (let left = changes; left > 0 && this.#hasGarbage; left--) this.#scrubOne();
  }

  /**
   * Loads a stored version, dropping those that compaction hides. Set `compactRevision` first, and
   * pass the changes in revision order.
   */
  loadChange(version: NewVersion): void {
    const { table, log, compactRevision } = this;
    const row = this.#load(version);
    const previous = table.previous(row);
    if (version.mod >= compactRevision) log.push(row);
    if (version.mod > compactRevision) return;
    if (previous !== NO_ROW && table.mod(previous) < compactRevision) {
      table.cutPrevious(row);
      table.free(previous);
    }
    if (version.version === 0 && version.mod < compactRevision) this.#forgetDeleted(row);
  }

  /**
   * Builds the revision log from the versions that `VersionLoader` added, in linear time. Returns
   * false if required changes are missing.
   */
  *finishLoad(revision: number, compactRevision: number): Steps<boolean> {
    this.revision = revision;
    this.compactRevision = compactRevision;
    const rows = yield* this.#loggedRows();
    if (rows === null) return false;
    this.log.load(rows);
    return true;
  }

  /** Adds a version and links it to the one that it replaces. */
  #load(version: NewVersion): Row {
    const { index, table } = this;
    const entry = index.seek(version.key);
    const previous = entry === undefined ? NO_ROW : rowOf(entry);
    const key = index.searchKey;
    // Mutate the argument instead of copying it, because there may be millions.
    version.key = key;
    version.previous = previous;
    const row =
      version.version === 0
        ? table.addTombstone(key, version.mod, version.sub, previous)
        : table.add(version);
    if (previous !== NO_ROW) this.#detach(previous, key);
    if (version.lease !== 0n) this.leases.attach(version.lease, key);
    index.place(version.version === 0 ? ~row : row);
    return row;
  }

  /** Returns the rows of [compactRevision, revision] in log order, or null if there is a gap. */
  *#loggedRows(): Steps<Int32Array | null> {
    const { table, compactRevision, revision } = this;
    const span = revision - compactRevision + 1;
    // The first revision has no change, and before the first compaction there is revision 0 too.
    if (span > table.size + 2) return null;
    const starts = new Uint32Array(span + 1);
    for (let row = 0; row < table.size; row++) {
      const at = table.mod(row) - compactRevision;
      if (at >= 0) starts[at + 1]! += 1;
      if (row % LOAD_STEP === 0) yield;
    }
    for (let at = 1; at <= span; at++) {
      starts[at]! += starts[at - 1]!;
      if (at % LOAD_STEP === 0) yield;
    }
    const rows = new Int32Array(starts[span]!).fill(NO_ROW);
    for (let row = 0; row < table.size; row++) {
      const at = table.mod(row) - compactRevision;
      if (at >= 0) rows[starts[at]! + table.sub(row)] = row;
      if (row % LOAD_STEP === 0) yield;
    }
    return rows.includes(NO_ROW) ? null : rows;
  }

  /** Sets the scrub floor to the compacted revision, or to an older one that is still pinned. */
  #updateScrubFloor(): void {
    const floor = this.pins.floor(this.compactRevision);
    if (floor === this.#scrubFloor) return;
    this.#scrubFloor = floor;
    this.#scrubbed = this.log.start;
  }

  get #hasGarbage(): boolean {
    const { log } = this;
    if (this.#scrubbed >= log.end) return false;
    return this.table.mod(log.at(this.#scrubbed)) <= this.#scrubFloor;
  }

  /**
   * Frees the version replaced by one change at or below the scrub floor. Changes at the floor
   * itself stay in the log, because a watcher may start there.
   */
  #scrubOne(): void {
    const { log, table } = this;
    const row = log.at(this.#scrubbed);
    const mod = table.mod(row);
    const previous = table.previous(row);
    // A key put and deleted in one transaction at the compacted revision itself: both are in the log.
    if (previous !== NO_ROW && table.mod(previous) < this.#scrubFloor) {
      table.cutPrevious(row);
      table.free(previous);
    }
    if (mod === this.#scrubFloor) {
      this.#scrubbed++;
      return;
    }
    log.dropFirst();
    this.#scrubbed = log.start;
    if (table.isTombstone(row)) this.#forgetDeleted(row);
  }

  /** Removes a tombstone that is its key's newest row. Otherwise its successor frees it. */
  #forgetDeleted(row: Row): void {
    if (this.index.seek(this.table.key(row)) !== ~row) return;
    this.index.remove();
    this.table.free(row);
  }

  /** Adds a tombstone that replaces `previous`. */
  #addTombstone(previous: Row, key: Key): Row {
    const row = this.table.addTombstone(key, this.revision + 1, this.#changes, previous);
    this.#detach(previous, key);
    this.#record(row);
    this.deletes++;
    return row;
  }

  #detach(row: Row, key: Key): void {
    const lease = this.table.lease(row);
    if (lease !== 0n) this.leases.detach(lease, key);
  }

  #record(row: Row): void {
    this.log.push(row);
    this.#changes++;
  }
}
