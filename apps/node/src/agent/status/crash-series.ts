// Tells a crash loop from a program that exits a few times, as until its database is up.

/** The latest crashes between which a unit has never settled. Times are by this machine's clock. */
export interface CrashSeries {
  readonly count: number;
  /** The time from the first crash to the latest. */
  readonly spanMs: number;
  /** The time of the latest crash, in milliseconds since the epoch. */
  readonly latestAt: number;
  /** A run of this length ends the series. */
  readonly settleMs: number;
}

/** As in Docker, a program that exits within this time has not started successfully. */
export const STARTED_MS = 10_000;

/** A series is a loop once it has both. With Compose's default pauses, that takes 45 s. */
export const LOOP = { count: 3, spanMs: 40_000 } as const;

/** Returns the series after a run of `ranMs` has crashed at the time `at`. */
export function afterCrash(
  series: CrashSeries | undefined,
  ranMs: number,
  at: number,
): CrashSeries {
  const settleMs = STARTED_MS + 2 * ranMs;
  if (series === undefined || ranMs >= series.settleMs) {
    return { count: 1, spanMs: 0, latestAt: at, settleMs };
  }

  // The first crash may have ended a long and good run, which says nothing about the later ones.
  const earlierMs = series.count === 1 ? 0 : series.settleMs;
  return {
    count: series.count + 1,
    spanMs: series.spanMs + Math.max(0, at - series.latestAt),
    latestAt: at,
    settleMs: Math.max(earlierMs, settleMs),
  };
}

/** Tells whether a unit has crashed too often, and for too long, to be waiting for something. */
export function isLoop({ count, spanMs }: CrashSeries): boolean {
  return count >= LOOP.count && spanMs >= LOOP.spanMs;
}
