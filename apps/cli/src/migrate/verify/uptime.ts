import type { Observation } from "./observe.js";

const STEADY_MS = 5_000;

/** Follows a container's main process, because one that keeps crashing also runs now and then. */
export class Uptime {
  readonly #mustRun: boolean;
  #process: { readonly pid: number; readonly since: number } | undefined;

  /** Unless it `mustRun`, the container may also exit with status 0. */
  constructor(mustRun: boolean) {
    this.#mustRun = mustRun;
  }

  /** Returns the reason why the container does not count as up at this time. */
  check({ isRunning, hasSucceeded, pid }: Observation, now: number): string | undefined {
    if (!isRunning) return hasSucceeded && !this.#mustRun ? undefined : "it does not run";
    if (this.#process?.pid !== pid) this.#process = { pid, since: now };
    const isSteady = now - this.#process.since >= STEADY_MS;
    return isSteady ? undefined : `it has not yet stayed up for ${STEADY_MS / 1_000} s`;
  }
}
