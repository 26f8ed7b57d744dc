import type { JournalLine, JournalQuery } from "../index.js";
import type { DockerContainer } from "./names.js";

type Timed = Pick<JournalLine, "timestamp" | "cursor">;

const NANOSECONDS_PER_MS = 1_000_000;

/**
 * Returns the query that leaves the lines of a service's other containers out of its journal.
 *
 * @example
 * ```ts
 * const query = { ...ownLinesOf(container), lines: 10 };
 * ```
 */
export function ownLinesOf({ isOneOff, unit, state }: DockerContainer): JournalQuery {
  return isOneOff ? {} : { hash: state?.hash ?? unit.hash };
}

/**
 * Returns a line's time in nanoseconds since the epoch. The journal has milliseconds, but collectors identify
 * a line by its time. So the remaining digits come from its cursor, which is the same at every read.
 *
 * @example
 * ```ts
 * logTime({ timestamp: 5, cursor: 42 }); // 5000042n
 * ```
 */
export function logTime({ timestamp, cursor }: Timed): bigint {
  return (
    BigInt(Math.floor(timestamp)) * BigInt(NANOSECONDS_PER_MS) + BigInt(cursor % NANOSECONDS_PER_MS)
  );
}

/**
 * Formats {@link logTime} as `docker logs --timestamps` does.
 *
 * @example
 * ```ts
 * logTimeText({ timestamp: 5, cursor: 42 }); // "1970-01-01T00:00:00.005000042Z"
 * ```
 */
export function logTimeText({ timestamp, cursor }: Timed): string {
  const digits = `${cursor % NANOSECONDS_PER_MS}`.padStart(6, "0");
  return new Date(timestamp).toISOString().replace("Z", `${digits}Z`);
}

/** Docker's error for the log of a container whose logging driver is `none`. */
export const UNREADABLE_LOG = "configured logging driver does not support reading";
