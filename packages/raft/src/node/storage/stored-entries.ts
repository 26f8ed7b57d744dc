import { type EntrySequence, EntryWindow } from "../../core/log/entry-window.js";
import type { Entry } from "../../index.js";
import { Terms } from "../wal/terms.js";
import type { DurableLog } from "../wal/types.js";

/** The default for `logMemoryBytes`. */
export const LOG_MEMORY_BYTES: number = 64 * 1024 * 1024;
/** Memory overhead per entry, in addition to its data. */
const ENTRY_BYTES = 256;

/**
 * A member's log entries, with the newest cached in memory. Older ones are read from disk for slow
 * followers and for replay after a restart. Without a disk, all stay in memory.
 */
export class StoredEntries implements EntrySequence {
  readonly #log: DurableLog;
  readonly #memoryBytes: number;
  readonly #recent = new EntryWindow(1);
  #terms = new Terms();
  #recentBytes = 0;
  #first = 1;

  /** Keeps the newest `memoryBytes` in memory, and one entry at least. */
  constructor(log: DurableLog, memoryBytes: number = LOG_MEMORY_BYTES) {
    this.#log = log;
    this.#memoryBytes = memoryBytes;
  }

  get first(): number {
    return this.#first;
  }

  get end(): number {
    return this.#recent.end;
  }

  /** Adopts the entries up to `last` that are already on disk. Takes ownership of `terms`. */
  found(last: number, terms: Terms): void {
    this.#terms = terms;
    this.#recent.reset(last + 1);
  }

  term(index: number): number {
    return this.#terms.at(index);
  }

  append(entries: readonly Entry[], from = 0): void {
    this.#recent.append(entries, from);
    for (let at = from; at < entries.length; at++) {
      const { index, term, data } = entries[at]!;
      this.#terms.set(index, term);
      this.#recentBytes += ENTRY_BYTES + data.length;
    }
    if (!this.#log.entries) return;
    while (this.#recentBytes > this.#memoryBytes && this.#recent.length > 1) {
      this.#forget(this.#recent.first);
    }
  }

  truncate(index: number): void {
    if (index <= this.#recent.first) {
      this.#recent.reset(index);
      this.#recentBytes = 0;
      return;
    }
    for (let at = index; at < this.#recent.end; at++) this.#recentBytes -= this.#sizeAt(at);
    this.#recent.truncate(index);
  }

  dropBefore(index: number): void {
    this.#first = index;
    this.#terms.dropBefore(index);
    while (this.#recent.first < index) this.#forget(this.#recent.first);
  }

  reset(first: number): void {
    this.#first = first;
    this.#terms.clear();
    this.#recent.reset(first);
    this.#recentBytes = 0;
  }

  slice(low: number, high: number, maxBytes: number): Entry[] {
    const { first } = this.#recent;
    if (low === high) return [];
    if (low >= first) return this.#recent.slice(low, high, maxBytes);
    return this.#log.entries!(low, Math.min(high, first), maxBytes);
  }

  #forget(index: number): void {
    this.#recentBytes -= this.#sizeAt(index);
    this.#recent.dropBefore(index + 1);
  }

  #sizeAt(index: number): number {
    return ENTRY_BYTES + this.#recent.at(index).data.length;
  }
}
