import type { Logger } from "pino";
import { type BackgroundTask, backgroundTask } from "../background-task.js";

/** The delay after the first failure, in milliseconds. It doubles with each further failure. */
const FIRST_MS = 1_000;
const MOST_MS = 60_000;

interface Failure {
  readonly count: number;
  readonly until: number;
}

/**
 * Runs an operation for many names. A name that fails is reported and retried with backoff, without
 * blocking the others.
 */
export class Attempts {
  readonly #task: string;
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #failures = new Map<string, Failure>();

  /**
   * `task` stands between "cannot" and a name, as in "cannot roll out web.service". `now` is a monotonic
   * clock in milliseconds; the process's by default.
   */
  constructor(task: string, log: Logger, now: () => number = () => performance.now()) {
    this.#task = task;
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
    for (const name of this.#failures.keys()) if (!all.has(name)) this.#forget(name);
    let wait: number | undefined;
    for (const name of all) {
      const left = (this.#failures.get(name)?.until ?? 0) - this.#now();
      try {
        const ms = left > 0 ? left : await attempt(name);
        if (left <= 0) this.#forget(name);
        if (ms !== undefined) wait = Math.min(wait ?? Infinity, ms);
      } catch (error) {
        this.#failed(name, error);
        return 0;
      }
    }
    return wait;
  }

  #forget(name: string): void {
    if (this.#failures.delete(name)) this.#reporterOf(name).succeeded();
  }

  #failed(name: string, error: unknown): void {
    const count = (this.#failures.get(name)?.count ?? 0) + 1;
    const retryMs = Math.min(MOST_MS, FIRST_MS * 2 ** (count - 1));
    this.#failures.set(name, { count, until: this.#now() + retryMs });
    this.#reporterOf(name).failed(error);
  }

  #reporterOf(name: string): BackgroundTask {
    return backgroundTask(this.#log, `${this.#task} ${name}`, "controller-failing");
  }
}
