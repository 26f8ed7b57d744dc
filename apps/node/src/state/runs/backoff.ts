const FIRST_MS = 1_000;
const MOST_MS = 600_000;

/** A unit's failures are forgotten after this many milliseconds without another. */
export const FORGET_MS = 3_600_000;

/** Returns the milliseconds until a unit is retried that has failed `count` times in a row. */
export function backoffMs(count: number): number {
  return Math.min(MOST_MS, FIRST_MS * 2 ** (count - 1));
}
