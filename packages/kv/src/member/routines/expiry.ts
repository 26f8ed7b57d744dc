import type { Backend } from "../../server/backend.js";
import type { Routine } from "./routine.js";

/** The longest pause between two checks, in milliseconds. The lease clock treats twice this as a stall. */
const CHECK_MS = 250;
/** A lease that could not be revoked yet does not make this a busy loop. */
const CHECK_MS_MIN = 5;

/**
 * Revokes leases that have run out, while this member leads. A revoke is proposed under the term in
 * which the lease was found expired and never forwarded: a deposed leader revokes nothing.
 */
export class Expiry implements Routine {
  readonly #backend: Backend;
  #term = 0;
  /** By `performance.now()`. */
  #nextCheckAt = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    backend.lessor.onGranted = (ttlSeconds) => {
      if (performance.now() + ttlSeconds * 1_000 < this.#nextCheckAt) this.#schedule();
    };
  }

  /** Leadership changed: call it with each change. */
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

  /** As soon as a lease may have run out, so that those of milliseconds end on time. */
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
      this.#backend.log
        .propose({ type: "lease-revoke", id, term }, { onlyAsLeader: true, term })
        .then((result) => {
          if (result.type !== "error") this.#backend.lessor.expirations++;
        })
        // The lessor tells the lease again as long as it exists.
        .catch(() => {});
    }
  }
}
