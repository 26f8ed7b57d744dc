import { fail } from "../invariant.js";
import type { Entry, Snapshot } from "../types.js";
import { EntryWindow } from "./entry-window.js";

/**
 * The log tail that is not yet known to be durable: entries from `offset` on, and any received
 * snapshot. Both stay here while being written, so reads never depend on the progress of storage.
 * From `offset` on, storage may still hold stale entries that are about to be replaced.
 */
export class Unstable {
  snapshot: Snapshot | null = null;
  #snapshotInProgress = false;
  readonly #entries: EntryWindow;
  /** Entries before this index are being written. Invariant: offset ≤ offsetInProgress. */
  #offsetInProgress: number;

  constructor(offset: number) {
    this.#entries = new EntryWindow(offset);
    this.#offsetInProgress = offset;
  }

  get offset(): number {
    return this.#entries.first;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** The last index of entries or snapshot; 0 without either. */
  lastIndex(): number {
    if (this.#entries.length > 0) return this.#entries.end - 1;
    return this.snapshot?.metadata.index ?? 0;
  }

  /** Returns the term at `index`, or −1 if it is not in the unstable tail. */
  term(index: number): number {
    if (index < this.#entries.first) {
      const metadata = this.snapshot?.metadata;
      return metadata?.index === index ? metadata.term : -1;
    }
    return index < this.#entries.end ? this.#entries.at(index).term : -1;
  }

  hasNextEntries(): boolean {
    return this.#offsetInProgress < this.#entries.end;
  }

  /** Returns the entries whose write has not started. */
  nextEntries(): Entry[] {
    return this.slice(this.#offsetInProgress, this.#entries.end, Number.POSITIVE_INFINITY);
  }

  nextSnapshot(): Snapshot | null {
    return this.#snapshotInProgress ? null : this.snapshot;
  }

  /** Marks all entries and the snapshot as being written. */
  acceptInProgress(): void {
    if (this.#entries.length > 0) this.#offsetInProgress = this.#entries.end;
    if (this.snapshot !== null) this.#snapshotInProgress = true;
  }

  /**
   * Marks entries up to `index` as durable. Does nothing if that entry is missing or has another
   * term, which means it was replaced during the write.
   */
  stableTo(index: number, term: number): void {
    if (index < this.#entries.first || this.term(index) !== term) return;
    this.#entries.dropBefore(index + 1);
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.#entries.first);
  }

  stableSnapshotTo(index: number): void {
    if (this.snapshot?.metadata.index !== index) return;
    this.snapshot = null;
    this.#snapshotInProgress = false;
  }

  restore(snapshot: Snapshot): void {
    this.#entries.reset(snapshot.metadata.index + 1);
    this.#offsetInProgress = this.#entries.first;
    this.snapshot = snapshot;
    this.#snapshotInProgress = false;
  }

  /** Appends `entries[from]` and the rest, replacing the log from that entry's index on. */
  truncateAndAppend(entries: readonly Entry[], from: number): void {
    const first = entries[from]!.index;
    if (first <= this.#entries.first && first !== this.#entries.end) {
      this.#entries.reset(first);
      this.#offsetInProgress = first;
    } else if (first < this.#entries.end) {
      this.#entries.truncate(first);
      this.#offsetInProgress = Math.min(this.#offsetInProgress, first);
    } else if (first > this.#entries.end) {
      fail(`append at ${first} leaves a gap after ${this.#entries.end - 1}`);
    }
    this.#entries.append(entries, from);
  }

  slice(low: number, high: number, maxBytes: number): Entry[] {
    return this.#entries.slice(low, high, maxBytes);
  }
}
