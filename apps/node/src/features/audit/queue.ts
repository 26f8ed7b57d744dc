import { randomBytes } from "node:crypto";
import type { AuditEntry } from "@flotilla/client";
import { excess } from "./fair-share.js";
import { type AuditRecord, LANES, type Lane, shareOf } from "./records.js";

/** The number of entries of each lane that may wait for the store. */
const WAITING_MAX = 5_000;
/** Identical refusals and log reads within this time share an entry, in milliseconds. */
const WINDOW_MS = 60_000;
/** An entry whose count has grown is written again after this time, in milliseconds. */
const RECOUNT_MS = 10_000;
/** The number of different entries per window and source. Further requests are only counted. */
const DISTINCT_MAX = { logs: 200, refusals: 30 } as const;

interface Counted {
  readonly record: AuditRecord;
  count: number;
  queuedCount: number;
}

/** Holds a machine's entries until they are in the store, and merges repeated ones. */
export class AuditQueue {
  readonly #machine: string;
  readonly #now: () => number;
  readonly #idPrefix = randomBytes(5).toString("hex");
  /** Records by entry ID, oldest first. */
  readonly #waiting: Readonly<Record<Lane, Map<string, AuditRecord>>> = {
    changes: new Map(),
    logs: new Map(),
    refusals: new Map(),
  };
  /** The current window's entries, by lane and share and then by content. */
  readonly #window = new Map<string, Map<string, Counted>>();
  readonly #listeners = new Set<() => void>();
  #windowStart = 0;
  #recountedAt = 0;
  #sequence = 0;
  #dropped = 0;

  constructor(machine: string, now: () => number = Date.now) {
    this.#machine = machine;
    this.#now = now;
  }

  /** Returns a new entry ID. The IDs of one process sort in the order of their creation. */
  nextId(): string {
    return this.#idPrefix + (this.#sequence++).toString(16).padStart(10, "0");
  }

  /** Adds an entry, or replaces the one with its ID. */
  add(record: AuditRecord): void {
    if (record.lane === "changes") this.#enqueue(record);
    else this.#count(record, DISTINCT_MAX[record.lane]);
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each {@link add}. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether everything is in the store, including the counts of repeated entries. */
  get isEmpty(): boolean {
    if (this.#dropped > 0 || LANES.some((lane) => this.#waiting[lane].size > 0)) return false;
    const counted = [...this.#window.values()].flatMap((seen) => [...seen.values()]);
    return counted.every(({ count, queuedCount }) => count === queuedCount);
  }

  /** Returns up to `limit` waiting entries, changes first. They wait until {@link written}. */
  peek(limit: number, { isLast = false } = {}): AuditRecord[] {
    if (isLast || Math.abs(this.#now() - this.#recountedAt) >= RECOUNT_MS) this.#recount();
    if (this.#dropped > 0 && this.#waiting.changes.size < WAITING_MAX / 2) this.#reportDropped();
    return LANES.flatMap((lane) => [...this.#waiting[lane].values()]).slice(0, limit);
  }

  /** Forgets entries that are in the store, unless they were replaced meanwhile. */
  written(records: readonly AuditRecord[]): void {
    for (const record of records) {
      const waiting = this.#waiting[record.lane];
      if (waiting.get(record.entry.id) === record) waiting.delete(record.entry.id);
    }
  }

  #count(record: AuditRecord, distinctMax: number): void {
    if (Math.abs(this.#now() - this.#windowStart) >= WINDOW_MS) {
      this.#recount();
      this.#window.clear();
      this.#windowStart = this.#now();
    }
    const source = `${record.lane}/${record.share}`;
    const seen = this.#window.getOrInsertComputed(source, () => new Map());
    let content = JSON.stringify({ ...record.entry, id: "", time: 0 });
    const isOverflow = !seen.has(content) && seen.size >= distinctMax;
    if (isOverflow) content = "";
    const known = seen.get(content);
    if (known !== undefined) {
      known.count++;
      return;
    }
    const first = isOverflow ? { ...record, entry: summaryOf(record.entry) } : record;
    seen.set(content, { record: first, count: 1, queuedCount: 1 });
    this.#enqueue(first);
  }

  #recount(): void {
    this.#recountedAt = this.#now();
    for (const seen of this.#window.values()) {
      for (const counted of seen.values()) {
        const { record, count } = counted;
        if (count === counted.queuedCount) continue;
        counted.queuedCount = count;
        this.#enqueue({ ...record, entry: { ...record.entry, count } });
      }
    }
  }

  #enqueue(record: AuditRecord): void {
    const waiting = this.#waiting[record.lane];
    waiting.set(record.entry.id, record);
    if (waiting.size <= WAITING_MAX) return;
    const newestFirst = [...waiting.values()].reverse();
    for (const { entry } of excess(newestFirst, WAITING_MAX / 10, ({ share }) => share)) {
      waiting.delete(entry.id);
      this.#dropped++;
    }
  }

  #reportDropped(): void {
    const entry: AuditEntry = {
      id: this.nextId(),
      time: this.#now(),
      caller: "flotillad",
      machine: this.#machine,
      action: "entries dropped",
      target: "",
      outcome: "failed",
      error: "store-unavailable",
      count: this.#dropped,
    };
    this.#dropped = 0;
    this.#enqueue({ lane: "changes", share: shareOf(entry.caller), entry });
  }
}

function summaryOf({ id, time, caller, machine, project, outcome }: AuditEntry): AuditEntry {
  const owner = project === undefined ? {} : { project };
  return { id, time, caller, machine, ...owner, action: "other requests", target: "", outcome };
}
