import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";

/** The delay after the first failure, in milliseconds. It doubles with each further failure. */
const FIRST_MS = 1_000;
const MOST_MS = 60_000;

interface Failure {
  readonly count: number;
  readonly until: number;
  readonly reason: string;
}

/**
 * Runs an operation for many names. A name that fails is logged and retried with backoff, without
 * blocking the others.
 */
export class Attempts {
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #failures = new Map<string, Failure>();

  /** `now` is a monotonic clock in milliseconds; the process's by default. */
  constructor(log: Logger, now: () => number = () => performance.now()) {
    this.#log = log;
    this.#now = now;
  }

  /**
   * Resolves to the milliseconds until the next round is due: the minimum of the results of
   * `attempt`. A failure ends the round, because the next attempt might wait just as long for the
   * same store. The remaining names run in the next round, which is due immediately.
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
