import type { Backend } from "../../server/backend.js";
import { reportOutcome } from "../../task-listener.js";
import type { BackgroundTask } from "./background-task.js";

/** The longest pause between two checks, in milliseconds. The lease clock treats twice this as a stall. */
const CHECK_MS = 250;
/** Prevents a busy loop while a lease cannot be revoked. */
const CHECK_MS_MIN = 5;

/**
 * On the leader, revokes expired leases. A revoke carries the term in which the lease was found
 * expired and is never forwarded, so a deposed leader revokes nothing.
 */
export class Expiry implements BackgroundTask {
  readonly #backend: Backend;
  #term = 0;
  /** On the `performance.now()` clock. */
  #nextCheckAt = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    backend.lessor.onGranted = (ttlSeconds) => {
      if (performance.now() + ttlSeconds * 1_000 < this.#nextCheckAt) this.#schedule();
    };
  }

  /** Call on every leadership change. */
  leaderChanged(leads: boolean, term: number): void {
    this.stop();
    if (!leads) return;
    this.#term = term;
    this.#backend.lessor.promote(term);
    this.#schedule();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#backend.lessor.demote();
  }

  /** Schedules a check for the earliest possible expiry, so that sub-second leases end on time. */
  #schedule(): void {
    const ms = Math.max(CHECK_MS_MIN, Math.min(CHECK_MS, this.#backend.lessor.nextCheckMs));
    this.#nextCheckAt = performance.now() + ms;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#check();
      this.#schedule();
    }, ms);
    this.#timer.unref();
  }

  #check(): void {
    const term = this.#term;
    for (const id of this.#backend.lessor.expired()) {
      const revocation = this.#backend.log
        .propose({ type: "lease-revoke", id, term }, { onlyAsLeader: true, term })
        .then((result) => {
          if (result.type !== "error") this.#backend.lessor.expirations++;
        });
      // The lessor returns the lease again for as long as it exists.
      void reportOutcome(this.#backend.onTaskOutcome, "revoke expired leases", revocation);
    }
  }
}
