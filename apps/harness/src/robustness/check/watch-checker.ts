import type { Change, Interval, Kv } from "../model/operation.js";
import { holds, sameChange, sameKv } from "../model/operation.js";
import type { Guarantee } from "./violation.js";

/** The parameters of a watch. */
export interface WatchSpec extends Interval {
  readonly name: string;
  /** The start revision. If absent, the watch starts at the current one. */
  readonly from?: number;
  readonly prevKv: boolean;
  readonly filter?: "no-put" | "no-delete";
}

/** A change as delivered to a watcher. `kv` is null for a deletion. */
export interface WatchedChange {
  readonly type: "put" | "delete";
  readonly key: string;
  readonly revision: number;
  readonly kv: Kv | null;
  readonly prev: Kv | null;
}

/** One watch response. */
export interface WatchBatch {
  /** All events up to this revision have been delivered. */
  readonly revision: number;
  readonly events: readonly WatchedChange[];
}

interface Expected {
  readonly revision: number;
  readonly change: Change;
}

/** The reference history that a watch is compared with. */
export interface Replay {
  /** Newest revision that is known. */
  readonly newest: number;
  changesOf(revision: number): readonly Change[];
  /** History before it may have been compacted. */
  readonly compacted: number;
}

/** How many batches or changes a watch may be ahead of the replay, or behind it. */
const WAITING_MAX = 200_000;

type Fail = (guarantee: Guarantee, what: string) => void;

/**
 * Compares a watch's events with the replay. They must be ordered, unique, reliable, atomic,
 * bookmarkable and filtered, and have the right previous values. A watch from a past revision must
 * be resumable.
 */
export class WatchChecker {
  readonly spec: WatchSpec;
  readonly #replay: Replay;
  readonly #fail: Fail;
  /** Matching changes that have not been delivered yet. Null until the start revision is known. */
  #expected: Expected[] | null = null;
  /** The first revision that the watch may deliver, once that is known. */
  #begunAt = 0;
  #seen = 0;
  #waiting: WatchBatch[] = [];
  #first = true;
  /** The number of delivered events. */
  events = 0;

  constructor(spec: WatchSpec, replay: Replay, fail: Fail) {
    this.spec = spec;
    this.#replay = replay;
    this.#fail = (guarantee, what) => fail(guarantee, `watch ${spec.name}: ${what}`);
    if (spec.from !== undefined) this.#begin(spec.from);
  }

  /**
   * The revision up to which events were delivered. 0 before the first batch of a watch without
   * `from`.
   */
  get seen(): number {
    return this.#seen;
  }

  batch(batch: WatchBatch): void {
    this.#checkOrder(batch);
    this.#seen = Math.max(this.#seen, batch.revision);
    this.events += batch.events.length;
    this.#waiting.push(batch);
    if (this.#waiting.length > WAITING_MAX) this.#fail("watch: agree", "is far beyond the others");
    this.#drain();
  }

  /** The replay has got another revision. */
  replayed(revision: number, changes: readonly Change[]): void {
    if (this.#expected !== null && revision >= this.#begunAt) {
      this.#expect(revision, changes);
      if (this.#expected.length > WAITING_MAX) {
        this.#fail("watch: reliable", `tells nothing since revision ${this.#seen}`);
        this.#expected.length = 0;
      }
    }
    if (this.#waiting.length > 0) this.#drain();
  }

  /** Whether the watch has delivered everything in the replay. */
  get complete(): boolean {
    return this.#waiting.length === 0 && (this.#expected?.length ?? 0) === 0;
  }

  #begin(from: number): void {
    this.#expected = [];
    this.#begunAt = from;
    this.#seen = Math.max(this.#seen, from - 1);
    for (let revision = from; revision <= this.#replay.newest; revision++) {
      this.#expect(revision, this.#replay.changesOf(revision));
    }
  }

  #expect(revision: number, changes: readonly Change[]): void {
    for (const change of changes) {
      if (this.#matches(change)) this.#expected?.push({ revision, change });
    }
  }

  #matches({ type, key }: Pick<Change, "type" | "key">): boolean {
    return holds(this.spec, key) && this.spec.filter !== `no-${type}`;
  }

  /** Runs the checks that do not need the replay. */
  #checkOrder({ revision, events }: WatchBatch): void {
    let last = this.#seen;
    const keys = new Set<string>();
    for (const [i, event] of events.entries()) {
      if (!this.#matches(event)) {
        this.#fail("watch: filter", `was told of ${text(event)}, which it did not ask for`);
      }
      if (event.revision === this.#seen && i === 0 && !this.#first) {
        this.#fail("watch: atomic", `revision ${event.revision} is split over two batches`);
      } else if (event.revision < last || event.revision <= this.#seen) {
        const guarantee = i === 0 ? "watch: bookmarkable" : "watch: ordered";
        this.#fail(guarantee, `${text(event)} came after revision ${Math.max(last, this.#seen)}`);
      }
      if (event.revision !== last) keys.clear();
      if (keys.has(event.key)) this.#fail("watch: unique", `${text(event)} came twice`);
      keys.add(event.key);
      last = event.revision;
    }
    if (revision < last) this.#fail("watch: bookmarkable", `tells ${revision} after ${last}`);
    this.#first = false;
  }

  #drain(): void {
    let done = 0;
    for (const batch of this.#waiting) {
      if (batch.revision > this.#replay.newest) break;
      this.#compare(batch);
      done++;
    }
    if (done > 0) this.#waiting.splice(0, done);
  }

  #compare({ revision, events }: WatchBatch): void {
    if (this.#expected === null) this.#begin(events[0]?.revision ?? revision + 1);
    this.#seen = Math.max(this.#seen, revision);
    const expected = this.#expected ?? [];
    let used = 0;
    let agrees = true;
    for (const event of events) {
      const wanted = expected[used];
      if (wanted === undefined || !sameChange(wanted.change, event)) {
        this.#disagree(wanted, event);
        agrees = false;
        break;
      }
      this.#checkPrevious(wanted, event);
      used++;
    }
    while ((expected[used]?.revision ?? Number.POSITIVE_INFINITY) <= revision) {
      const missed = expected[used++] as Expected;
      // After one mismatch, the rest of the batch is not reported too.
      if (agrees) this.#miss(missed, revision);
    }
    expected.splice(0, used);
  }

  #miss({ revision, change }: Expected, seen: number): void {
    const resumed = this.spec.from !== undefined && revision < this.spec.from + RESUMED_WITHIN;
    this.#fail(
      resumed ? "watch: resumable" : "watch: reliable",
      `was not told of revision ${revision} (${change.type} ${change.key}), but of ${seen}`,
    );
  }

  #disagree(wanted: Expected | undefined, event: WatchedChange): void {
    if (wanted !== undefined && wanted.revision < event.revision) {
      this.#miss(wanted, event.revision);
      return;
    }
    const change = wanted?.change;
    const other = change === undefined ? "nothing" : JSON.stringify(change);
    this.#fail("watch: agree", `was told ${JSON.stringify(event)} where the others had ${other}`);
  }

  #checkPrevious({ revision, change }: Expected, event: WatchedChange): void {
    const wanted = this.spec.prevKv ? change.prev : null;
    if (sameKv(event.prev, wanted)) return;
    // Compaction may have removed the previous value.
    if (event.prev === null && revision - 1 < this.#replay.compacted) return;
    const was = JSON.stringify(event.prev);
    this.#fail("watch: prevKv", `${text(event)}: ${was} instead of ${JSON.stringify(wanted)}`);
  }
}

/** An event lost within this many revisions of the start counts as a failure to resume. */
const RESUMED_WITHIN = 50;

function text({ type, key, revision }: WatchedChange): string {
  return `${type} ${key} at revision ${revision}`;
}
