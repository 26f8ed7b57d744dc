import type { Backend } from "../../server/backend.js";
import { reportOutcome } from "../../task-listener.js";
import type { BackgroundTask } from "./background-task.js";

/** Maximum interval between checks. */
const CHECK_MS_MAX = 10_000;
/** Samples per retention period. History may be kept one sample interval longer. */
const LOOKS = 20;
/** The size limit spares this much history, so that a burst of writes cancels no watcher. */
const RECENT_MS = 60_000;
/** History may exceed its count or its size by this share, so that compactions are rare. */
const SLACK = 0.1;

/** History retention. Null disables a criterion. Of `revisions` and `ms`, the longer one applies. */
export interface HistoryKept {
  readonly revisions: number | null;
  readonly ms: number | null;
  /** Overrides both. A store whose current data is larger keeps as much history as it has data. */
  readonly bytes: number | null;
}

/**
 * Compacts history by revision count, age or both, like etcd's `--auto-compaction-mode`, and by size.
 * Every member samples revisions, but only the leader proposes, and the proposal is never forwarded.
 */
export class AutoCompaction implements BackgroundTask {
  readonly #backend: Backend;
  readonly #kept: HistoryKept;
  readonly #now: () => number;
  readonly #timer: NodeJS.Timeout;
  readonly #retention: RevisionWindow | null;
  readonly #recent = new RevisionWindow(RECENT_MS);

  constructor(backend: Backend, kept: HistoryKept, now: () => number = () => performance.now()) {
    this.#backend = backend;
    this.#kept = kept;
    this.#now = now;
    this.#retention = kept.ms === null ? null : new RevisionWindow(kept.ms);
    const everyMs = Math.min(CHECK_MS_MAX, (kept.ms ?? Number.POSITIVE_INFINITY) / LOOKS);
    this.#timer = setInterval(() => this.check(), everyMs);
    this.#timer.unref();
  }

  check(): void {
    const { store, log } = this.#backend;
    const revision = Math.max(this.#dueByRetention(), this.#dueBySize());
    if (!log.isLeader || revision <= store.compactRevision) return;
    const proposal = log.propose(
      { type: "compact", revision, physical: false },
      { onlyAsLeader: true },
    );
    void reportOutcome(this.#backend.onTaskOutcome, "compact the store's history", proposal);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Returns the revision before which history is too old, or 0 if no compaction is due. */
  #dueByRetention(): number {
    const { store } = this.#backend;
    const { revisions, ms } = this.#kept;
    if (revisions === null && ms === null) return 0;

    const byAge = this.#retention?.advance(this.#now(), store.revision) ?? store.revision;
    const revision = Math.min(byAge, store.revision - (revisions ?? 0));
    return revision - store.compactRevision > (revisions ?? 0) * SLACK ? revision : 0;
  }

  /** Returns the revision from which history fits its size limit, or 0 if no compaction is due. */
  #dueBySize(): number {
    const { store } = this.#backend;
    const { bytes } = this.#kept;
    if (bytes === null) return 0;

    const firstRecent = this.#recent.advance(this.#now(), store.revision);
    const limit = Math.max(bytes, store.liveBytes);
    const excess = store.sizeBytes - store.liveBytes - limit;
    return excess > limit * SLACK ? Math.min(firstRecent, store.revisionFreeing(excess)) : 0;
  }
}

/** Remembers which revision was current a fixed time ago. */
class RevisionWindow {
  readonly #ms: number;
  /** Samples of the current revision, oldest first. */
  readonly #seen: { readonly at: number; readonly revision: number }[] = [];

  constructor(ms: number) {
    this.#ms = ms;
  }

  /** Takes a sample. Returns the revision at the window's start, or 0 if no sample is that old. */
  advance(now: number, revision: number): number {
    const ms = this.#ms;
    const last = this.#seen.at(-1);
    if (last === undefined || now - last.at >= ms / LOOKS) this.#seen.push({ at: now, revision });
    let [first, second] = this.#seen;
    while (second !== undefined && now - second.at >= ms) {
      this.#seen.shift();
      [first, second] = this.#seen;
    }
    return first !== undefined && now - first.at >= ms ? first.revision : 0;
  }
}
