import type { Change } from "./events.js";

/** A change, and the time at which this machine saw it. */
export interface LoggedChange extends Change {
  /** Nanoseconds since the epoch. No two changes have the same. */
  readonly timeNano: bigint;
}

/** Docker keeps as many. */
const KEPT = 256;

/** Keeps the latest changes for `since`, and passes new ones to its followers. */
export class EventLog {
  readonly #kept: LoggedChange[] = [];
  readonly #followers = new Set<(change: LoggedChange) => void>();
  #lastNano = 0n;

  /** The latest changes, oldest first. */
  get recent(): readonly LoggedChange[] {
    return this.#kept;
  }

  get followerCount(): number {
    return this.#followers.size;
  }

  add(changes: readonly Change[]): void {
    for (const change of changes) {
      const now = BigInt(Date.now()) * 1_000_000n;
      // Clients that parse it as a double cannot tell smaller steps apart.
      this.#lastNano = now > this.#lastNano ? now : this.#lastNano + 1_000n;
      const logged = { ...change, timeNano: this.#lastNano };
      if (this.#kept.push(logged) > KEPT) this.#kept.shift();
      for (const follower of this.#followers) follower(logged);
    }
  }

  /** Returns a function that unsubscribes. */
  follow(follower: (change: LoggedChange) => void): () => void {
    this.#followers.add(follower);
    return () => this.#followers.delete(follower);
  }
}
