import type { Logger } from "pino";
import { messageOf } from "../errors.js";

/** From a failure to the next try, milliseconds; twice as long after each further one. */
const FIRST_MS = 1_000;
const MOST_MS = 60_000;

interface Failure {
  readonly count: number;
  readonly until: number;
  readonly reason: string;
}

/**
 * Does the same for many names, so that one that fails keeps no other waiting: it is left alone for a
 * while that grows, and the log tells of it each time.
 */
export class Attempts {
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #failures = new Map<string, Failure>();

  /** `now`: milliseconds of a clock that is never set; this process's by default. */
  constructor(log: Logger, now: () => number = () => performance.now()) {
    this.#log = log;
    this.#now = now;
  }

  /**
   * Resolves to when there is something to do again, in milliseconds from now: the first of what
   * `attempt` resolved to. A failure ends the round, since the next one may have to wait for the same
   * store just as long; the rest has its turn in the next round, at once.
   */
  async each(
    names: Iterable<string>,
    attempt: (name: string) => Promise<number | undefined>,
  ): Promise<number | undefined> {
    const all = new Set(names);
    for (const name of this.#failures.keys()) if (!all.has(name)) this.#failures.delete(name);
    let wait: number | undefined;
    for (const name of all) {
      const left = (this.#failures.get(name)?.until ?? 0) - this.#now();
      try {
        const ms = left > 0 ? left : await attempt(name);
        if (left <= 0) this.#failures.delete(name);
        if (ms !== undefined) wait = Math.min(wait ?? Infinity, ms);
      } catch (error) {
        this.#failed(name, error);
        return 0;
      }
    }
    return wait;
  }

  /** The names whose last two attempts both failed. */
  get failing(): { readonly name: string; readonly reason: string }[] {
    return [...this.#failures].flatMap(([name, { count, reason }]) =>
      count > 1 ? { name, reason } : [],
    );
  }

  #failed(name: string, error: unknown): void {
    const count = (this.#failures.get(name)?.count ?? 0) + 1;
    const retryMs = Math.min(MOST_MS, FIRST_MS * 2 ** (count - 1));
    this.#failures.set(name, { count, until: this.#now() + retryMs, reason: messageOf(error) });
    this.#log.warn(
      { name, reason: messageOf(error), count, retryMs },
      "controller step failed; retrying",
    );
  }
}
