import type { JobResult } from "../types.js";

/** The number of job results kept for late callers. */
const ENDED_MAX = 1024;

const KNOWN: ReadonlySet<string> = new Set<JobResult>([
  "done",
  "canceled",
  "timeout",
  "failed",
  "dependency",
  "skipped",
  "invalid",
  "assert",
]);

interface Waiting {
  resolve(result: JobResult): void;
  reject(error: Error): void;
}

/**
 * Matches systemd's job results with their waiters, whichever arrives first. One job can have
 * several waiters, because systemd merges requests.
 */
export class FinishedJobs {
  readonly #ended = new Map<string, JobResult>();
  readonly #waiting = new Map<string, Waiting[]>();
  #closed: Error | undefined;

  result(job: string): Promise<JobResult> {
    const ended = this.#ended.get(job);
    if (ended) return Promise.resolve(ended);
    if (this.#closed) return Promise.reject(this.#closed);
    return new Promise((resolve, reject) => {
      this.#waiting.getOrInsert(job, []).push({ resolve, reject });
    });
  }

  finish(job: string, reported: string): void {
    const result = KNOWN.has(reported) ? (reported as JobResult) : "failed";
    for (const { resolve } of this.#waiting.get(job) ?? []) resolve(result);
    this.#waiting.delete(job);
    this.#ended.set(job, result);
    const [oldest] = this.#ended.keys();
    if (this.#ended.size > ENDED_MAX && oldest !== undefined) this.#ended.delete(oldest);
  }

  /** Rejects all waiters, since no more results will arrive. */
  close(error: Error): void {
    this.#closed = error;
    for (const { reject } of [...this.#waiting.values()].flat()) reject(error);
    this.#waiting.clear();
  }
}
