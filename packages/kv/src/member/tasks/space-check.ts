import type { Backend } from "../../server/backend.js";
import { reportOutcome } from "../../task-listener.js";
import type { BackgroundTask } from "./background-task.js";

/** Interval between checks. */
const CHECK_MS = 5_000;
/** Consecutive checks that must find free space, so that a manual disarm still finds the alarm. */
const CHECKS_TO_CLEAR = 6;
/**
 * Fraction of the quota that must be free, so that the next writes do not raise the alarm again.
 */
const FREE = 0.1;

/**
 * Clears this member's NOSPACE alarm once deletions and a compaction have left free space for half
 * a minute. etcd requires `etcdctl alarm disarm` for this.
 */
export class SpaceCheck implements BackgroundTask {
  readonly #backend: Backend;
  readonly #timer: NodeJS.Timeout;
  #checksWithRoom = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#timer = setInterval(() => this.check(), CHECK_MS);
    this.#timer.unref();
  }

  check(): void {
    const { store, limits, memberId: member, alarms } = this.#backend;
    const hasRoom = store.dbSizeInUse <= limits.quotaBytes * (1 - FREE);
    this.#checksWithRoom =
      hasRoom && store.alarms.has("no-space", member) ? this.#checksWithRoom + 1 : 0;
    if (this.#checksWithRoom < CHECKS_TO_CLEAR) return;
    const change = alarms.change({ action: "deactivate", member, alarm: "no-space" });
    void reportOutcome(this.#backend.onTaskOutcome, "clear the store's NOSPACE alarm", change);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
