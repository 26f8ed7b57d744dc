import type { Backend } from "../../server/backend.js";
import type { BackgroundTask } from "./background-task.js";

/** Maximum interval between checks. */
const CHECK_MS_MAX = 10_000;
/** Samples per retention period. History may be kept one sample interval longer. */
const LOOKS = 20;

/** History retention. Null disables a criterion. If both are set, the longer one applies. */
export interface HistoryKept {
  readonly revisions: number | null;
  readonly ms: number | null;
}

/**
 * Compacts history by revision count, age or both, like etcd's `--auto-compaction-mode`. It waits
 * until the history exceeds the revision count by 10%. Every member samples revisions, but only the
 * leader proposes, and the proposal is never forwarded.
 */
export class AutoCompaction implements BackgroundTask {
  readonly #backend: Backend;
  readonly #kept: HistoryKept;
  readonly #now: () => number;
  readonly #timer: NodeJS.Timeout;
  /** Samples of the current revision, oldest first. */
  readonly #seen: { readonly at: number; readonly revision: number }[] = [];

  constructor(backend: Backend, kept: HistoryKept, now: () => number = () => performance.now()) {
    this.#backend = backend;
    this.#kept = kept;
    this.#now = now;
    const everyMs = Math.min(CHECK_MS_MAX, (kept.ms ?? Number.POSITIVE_INFINITY) / LOOKS);
    this.#timer = setInterval(() => this.check(), everyMs);
    this.#timer.unref();
  }

  check(): void {
    const { store, log } = this.#backend;
    const revision = Math.min(this.#beforeNewest(store.revision), this.#beforeTime(store.revision));
    const isDue = revision - store.compactRevision > (this.#kept.revisions ?? 0) / 10;
    if (!log.isLeader || revision <= 0 || !isDue) return;
    log
      .propose({ type: "compact", revision, physical: false }, { onlyAsLeader: true })
      // The next check retries.
      .catch(() => {});
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #beforeNewest(revision: number): number {
    const { revisions } = this.#kept;
    return revisions === null ? Number.POSITIVE_INFINITY : revision - revisions;
  }

  /** Returns the revision at the start of the retention period, or 0 if no sample is that old. */
  #beforeTime(revision: number): number {
    const { ms } = this.#kept;
    if (ms === null) return Number.POSITIVE_INFINITY;
    const now = this.#now();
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
