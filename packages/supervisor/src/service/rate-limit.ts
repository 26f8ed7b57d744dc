import type { UnitSettings } from "../settings/unit-settings.js";

/** journald.conf(5)'s defaults, for a unit that sets only one of the two values. */
const INTERVAL_MS = 30_000;
const BURST = 10_000;

/** The counter for each priority. As in journald, minor messages cannot crowd out severe ones. */
const CLASSES = [0, 0, 0, 1, 2, 3, 3, 4] as const;

interface Count {
  since: number;
  admitted: number;
  dropped: number;
}

/** The journal rate limit of a service: LogRateLimitIntervalSec= and LogRateLimitBurst=. */
export class RateLimit {
  readonly #intervalMs: number;
  readonly #burst: number;
  readonly #report: (message: string) => void;
  readonly #counts = new Map<number, Count>();

  private constructor(intervalMs: number, burst: number, report: (message: string) => void) {
    this.#intervalMs = intervalMs;
    this.#burst = burst;
    this.#report = report;
  }

  /**
   * Returns undefined if the unit sets no limit. `report` reports dropped lines when output resumes.
   */
  static of(settings: UnitSettings, report: (message: string) => void): RateLimit | undefined {
    const interval = settings.typed<number>("Service", ["LogRateLimitIntervalSec"]).at(-1);
    const burst = settings.typed<number>("Service", ["LogRateLimitBurst"]).at(-1);
    if ((interval ?? burst) === undefined || interval === 0 || burst === 0) return undefined;
    return new RateLimit(interval ?? INTERVAL_MS, burst ?? BURST, report);
  }

  /** Returns how many of `lines` are within the limit. `now` is monotonic, in milliseconds. */
  admit(priority: number, now: number, lines: number): number {
    const key = CLASSES[priority] ?? 0;
    let count = this.#counts.get(key);
    if (!count || now - count.since > this.#intervalMs) {
      if (count) this.#reportDropped(count);
      count = { since: now, admitted: 0, dropped: 0 };
      this.#counts.set(key, count);
    }
    const admitted = Math.min(lines, this.#burst - count.admitted);
    count.admitted += admitted;
    count.dropped += lines - admitted;
    return admitted;
  }

  /** Reports the dropped lines now, because no more output may come. */
  flush(): void {
    for (const count of this.#counts.values()) this.#reportDropped(count);
  }

  #reportDropped(count: Count): void {
    if (count.dropped > 0) this.#report(`Suppressed ${count.dropped} messages.`);
    count.dropped = 0;
  }
}
