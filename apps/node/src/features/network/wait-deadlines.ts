/**
 * Limits how long each replacement affects its clients. It uses only this machine's clock, because no
 * record ends while the cluster has no leader.
 */
export class WaitDeadlines {
  readonly #waitMs: number;
  #deadlines = new Map<string, number>();

  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /**
   * Takes the keys whose clients would wait now, and returns the deadlines of those that still may. A
   * key's time begins again only after a call without it.
   */
  update(keys: Iterable<string>, nowMs: number): Map<string, number> {
    const known = this.#deadlines;
    const latestMs = nowMs + this.#waitMs;
    // The minimum matters if the clock was set back.
    const deadlineOf = (key: string): number => Math.min(known.get(key) ?? latestMs, latestMs);
    this.#deadlines = new Map([...keys].map((key) => [key, deadlineOf(key)]));
    return new Map([...this.#deadlines].filter(([, untilMs]) => untilMs > nowMs));
  }
}
