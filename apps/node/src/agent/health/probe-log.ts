/** One run of a unit's liveness checks. Times are milliseconds since the epoch. */
export interface ProbeResult {
  readonly startedAt: number;
  readonly endedAt: number;
  readonly hasPassed: boolean;
}

/** The latest probes of a unit's run. They change too often to be published. */
export interface ProbeLog {
  /** The consecutive failures, without those of the start period. */
  readonly failingStreak: number;
  /** Oldest first. */
  readonly results: readonly ProbeResult[];
}

/** The log of a unit that has not been probed. */
export const NO_PROBES: ProbeLog = { failingStreak: 0, results: [] };

/** Docker keeps as many. */
const RESULTS_MAX = 5;

/** Returns a log with one more result. `counts` is false during the start period. */
export function withProbe(log: ProbeLog, result: ProbeResult, counts: boolean): ProbeLog {
  return {
    failingStreak: result.hasPassed ? 0 : log.failingStreak + Number(counts),
    results: [...log.results, result].slice(-RESULTS_MAX),
  };
}

/** Docker's default for `retries`. */
const PUBLISHED_STREAK_MAX = 3;

/** Returns the streak for other machines. A long one is left out, or each probe would cause a write. */
export function publishedStreak({ failingStreak }: ProbeLog): number | undefined {
  return failingStreak <= PUBLISHED_STREAK_MAX ? failingStreak : undefined;
}
