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

  /** Returns false if the line exceeds the limit. `now` is monotonic, in milliseconds. */
  admit(priority: number, now: number): boolean {
    const key = CLASSES[priority] ?? 0;
    let count = this.#counts.get(key);
    if (!count || now - count.since > this.#intervalMs) {
      if (count && count.dropped > 0) this.#report(`Suppressed ${count.dropped} messages.`);
      count = { since: now, admitted: 0, dropped: 0 };
      this.#counts.set(key, count);
    }
    if (count.admitted < this.#burst) count.admitted += 1;
    else count.dropped += 1;
    return count.dropped === 0;
  }
}
