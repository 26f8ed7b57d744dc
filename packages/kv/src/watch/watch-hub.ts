import assert from "node:assert";
import { KvError } from "@flotilla/kv-client";
import type { RevisionChanges } from "../store/history/revision-changes.js";
import { toRange } from "../store/key-range.js";
import { ActiveWatcher } from "./active-watcher.js";
import type {
  WatchBatch,
  WatchEnd,
  Watcher,
  WatchHubOptions,
  WatchRequest,
  WatchSink,
  WatchSource,
} from "./types.js";
import { type WatcherGroup, WatcherIndex } from "./watcher-index.js";

/**
 * Fans the store's changes out to watchers. Each receives every event for its keys from its start
 * revision exactly once, in revision order, with a revision's events together.
 *
 * A watcher that starts in the past or whose sink was full catches up from history, round-robin
 * with the others and `catchUpChanges` per event loop turn. It then receives live events without a
 * gap. The hub buffers no events between turns, so it needs only one record per watcher.
 *
 * The hub owns `store.onChanges` and `store.onRestore`.
 *
 * @example
 * ```ts
 * const hub = new WatchHub(store);
 * const watcher = hub.watch(
 *   { key: Buffer.from("/units/"), rangeEnd: Buffer.from("/units0"), startRevision: 7 },
 *   { deliver: (batch) => send(batch), ended: (end) => report(end) },
 * );
 * ```
 */
export class WatchHub {
  readonly #source: WatchSource;
  readonly #progressIntervalMs: number;
  readonly #catchUpChanges: number;
  readonly #schedule: (turn: () => void) => void;
  readonly #watchers = new Set<ActiveWatcher>();
  readonly #synced = new WatcherIndex();
  readonly #behind = new WatcherIndex();
  /** The watchers of `#behind`, in round-robin order. */
  readonly #queue = new Set<ActiveWatcher>();
  /** Watchers that requested progress while unsynced or during a dispatch. */
  readonly #waitForProgress = new Set<ActiveWatcher>();
  /** All events up to this revision were dispatched to the synced watchers. */
  #seen: number;
  #dispatching = false;
  #turnScheduled = false;
  #progressTimer: NodeJS.Timeout | undefined;

  constructor(source: WatchSource, options: WatchHubOptions = {}) {
    assert(source.onChanges === undefined, "a store can have only one watch hub");
    this.#source = source;
    this.#seen = source.revision;
    this.#progressIntervalMs = options.progressIntervalMs ?? 600_000;
    this.#catchUpChanges = options.catchUpChanges ?? 2000;
    this.#schedule = options.schedule ?? setImmediate;
    source.onChanges = (revisions) => this.#changed(revisions);
    source.onRestore = () => this.#restored();
  }

  /** The number of watchers, and how many of them are unsynced (behind or full). */
  get size(): { readonly watchers: number; readonly unsynced: number } {
    return { watchers: this.#watchers.size, unsynced: this.#watchers.size - this.#synced.size };
  }

  /**
   * Starts a watcher. Its sink is not called before this returns, so the caller can report the
   * creation first. A compacted start revision ends the watcher in a later turn. An empty range
   * matches nothing. Throws KvError `empty-key`.
   */
  watch(request: WatchRequest, sink: WatchSink): Watcher {
    if (request.key.length === 0) throw new KvError("empty-key");
    const asked = request.startRevision ?? 0;
    const start = asked > 0 ? asked : this.#source.revision + 1;
    const watcher = new ActiveWatcher(request, toRange(request.key, request.rangeEnd), start, sink);
    this.#watchers.add(watcher);
    if (start > this.#seen && start > this.#source.revision) this.#synced.add(watcher);
    else this.#fallBehind(watcher);
    if (watcher.progress) this.#startProgress();
    return this.#handle(watcher);
  }

  /** Ends every watcher with `closed` and detaches from the store. */
  close(): void {
    clearInterval(this.#progressTimer);
    for (const watcher of this.#watchers) this.#end(watcher, { reason: "closed" });
    this.#source.onChanges = undefined;
    this.#source.onRestore = undefined;
  }

  #handle(watcher: ActiveWatcher): Watcher {
    const isCurrent = (): boolean => this.#isCurrent(watcher);
    return {
      startRevision: watcher.startRevision,
      get synced(): boolean {
        return isCurrent();
      },
      cancel: () => this.#forget(watcher),
      resume: () => this.#resume(watcher),
      requestProgress: () => this.#requestProgress(watcher),
    };
  }

  /** Dispatches the changes of one applied batch to the synced watchers. */
  #changed(revisions: readonly RevisionChanges[]): void {
    assert(!this.#dispatching, "a sink must not write to the store from within deliver()");
    const last = revisions.at(-1)!.revision;
    if (this.#synced.size > 0) {
      const touched: WatcherGroup[] = [];
      for (const changes of revisions) collect(changes, this.#synced, touched);
      this.#dispatch(touched, last, (watcher) => watcher.state === "synced");
    }
    this.#seen = last;
    this.#flushProgress();
  }

  #dispatch(
    touched: readonly WatcherGroup[],
    revision: number,
    isDue: (watcher: ActiveWatcher) => boolean,
  ): void {
    this.#dispatching = true;
    try {
      for (const group of touched) {
        group.seal(revision);
        for (const watcher of group.members) {
          if (!isDue(watcher)) continue;
          const batch = group.batchFor(watcher);
          if (batch !== null) this.#deliver(watcher, batch);
        }
        group.clear();
      }
    } finally {
      this.#dispatching = false;
    }
  }

  #deliver(watcher: ActiveWatcher, batch: WatchBatch): void {
    watcher.quiet = false;
    watcher.next = Math.max(watcher.next, batch.revision + 1);
    watcher.delivering = true;
    watcher.roomAgain = false;
    try {
      const hasRoom = watcher.sink.deliver(batch);
      if (!hasRoom && !watcher.roomAgain && watcher.state !== "ended") this.#setFull(watcher);
    } catch (error) {
      this.#end(watcher, { reason: "sink-failed", error });
    } finally {
      watcher.delivering = false;
    }
  }

  /** Reads history for the longest-waiting watcher, and for others that need the same revisions. */
  #turn(): void {
    this.#turnScheduled = false;
    const [first] = this.#queue;
    if (first === undefined) return;
    const start = first.next;
    try {
      if (start < this.#source.compactRevision) this.#endCompacted();
      else if (start > this.#source.revision) this.#catchUp(first, start);
      else this.#readHistory(start);
    } catch (error) {
      // The history on disk is unreadable. The member shuts down separately for that error.
      for (const watcher of [...this.#queue]) this.#end(watcher, { reason: "sink-failed", error });
    }
    this.#flushProgress();
    if (this.#queue.size > 0) this.#scheduleTurn();
  }

  #readHistory(start: number): void {
    const touched: WatcherGroup[] = [];
    const end = this.#source.scanHistory(start, this.#catchUpChanges, (changes) =>
      collect(changes, this.#behind, touched),
    );
    const cohort = [...this.#queue].filter(({ next }) => next >= start && next < end);
    const due = new Set(cohort);
    this.#dispatch(touched, end - 1, (watcher) => due.has(watcher) && watcher.state === "behind");
    for (const watcher of cohort) {
      if (watcher.state === "behind") this.#catchUp(watcher, end);
    }
  }

  /** Advances a lagging watcher to `next`, and marks it synced if it has caught up. */
  #catchUp(watcher: ActiveWatcher, next: number): void {
    watcher.next = next;
    this.#queue.delete(watcher);
    if (next <= this.#source.revision) {
      this.#queue.add(watcher);
      return;
    }
    this.#behind.remove(watcher);
    this.#synced.add(watcher);
    watcher.state = "synced";
  }

  #endCompacted(): void {
    const { compactRevision } = this.#source;
    for (const watcher of this.#queue) {
      if (watcher.next < compactRevision) {
        this.#end(watcher, { reason: "compacted", compactRevision });
      }
    }
  }

  /** After a restore, synced watchers catch up on the missed revisions from history. */
  #restored(): void {
    for (const watcher of this.#watchers) {
      if (watcher.state !== "synced") continue;
      watcher.next = Math.max(watcher.next, this.#seen + 1);
      if (watcher.next > this.#source.revision) continue;
      this.#synced.remove(watcher);
      this.#fallBehind(watcher);
    }
    this.#seen = this.#source.revision;
  }

  #fallBehind(watcher: ActiveWatcher): void {
    watcher.state = "behind";
    this.#behind.add(watcher);
    this.#queue.add(watcher);
    this.#scheduleTurn();
  }

  #scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    this.#schedule(() => this.#turn());
  }

  #setFull(watcher: ActiveWatcher): void {
    this.#detach(watcher);
    watcher.state = "full";
  }

  #resume(watcher: ActiveWatcher): void {
    if (watcher.delivering) watcher.roomAgain = true;
    else if (watcher.state === "full") this.#fallBehind(watcher);
  }

  #end(watcher: ActiveWatcher, end: WatchEnd): void {
    if (watcher.state === "ended") return;
    this.#forget(watcher);
    watcher.sink.ended(end);
  }

  #forget(watcher: ActiveWatcher): void {
    this.#detach(watcher);
    watcher.state = "ended";
    this.#watchers.delete(watcher);
    this.#waitForProgress.delete(watcher);
  }

  #detach(watcher: ActiveWatcher): void {
    this.#queue.delete(watcher);
    this.#synced.remove(watcher);
    this.#behind.remove(watcher);
  }

  /**
   * Whether the watcher has received everything up to the store's revision. False if its start is
   * still in the future: a client that resumed from that progress would get unrequested events.
   */
  #isCurrent({ state, startRevision }: ActiveWatcher): boolean {
    const isAhead = startRevision > this.#source.revision + 1;
    return state === "synced" && !this.#dispatching && !isAhead;
  }

  #requestProgress(watcher: ActiveWatcher): void {
    if (this.#isCurrent(watcher)) this.#deliverProgress(watcher);
    else if (watcher.state !== "ended") this.#waitForProgress.add(watcher);
  }

  #deliverProgress(watcher: ActiveWatcher): void {
    this.#deliver(watcher, { revision: this.#source.revision, events: [] });
  }

  #flushProgress(): void {
    for (const watcher of this.#waitForProgress) {
      if (!this.#isCurrent(watcher)) continue;
      this.#waitForProgress.delete(watcher);
      this.#deliverProgress(watcher);
    }
  }

  #startProgress(): void {
    if (this.#progressTimer !== undefined) return;
    this.#progressTimer = setInterval(() => this.#progressRound(), this.#progressIntervalMs);
    this.#progressTimer.unref();
  }

  #progressRound(): void {
    for (const watcher of this.#watchers) {
      if (!watcher.progress) continue;
      if (watcher.quiet && this.#isCurrent(watcher)) this.#deliverProgress(watcher);
      watcher.quiet = true;
    }
  }
}

function collect(changes: RevisionChanges, index: WatcherIndex, touched: WatcherGroup[]): void {
  for (let i = 0; i < changes.size; i++) {
    index.match(changes.keyAt(i), (group) => {
      if (group.add(changes.eventAt(i))) touched.push(group);
    });
  }
}
