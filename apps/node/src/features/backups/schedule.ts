import { nextDate, parseCalendar } from "@flotilla/units";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { OUTDATED } from "./outdated.js";
import type { Snapshot } from "./restic/snapshots.js";
import type { Settings } from "./settings.js";

/** The outcome of the last attempts at an item, or at a verification. */
export type Result = Records["backupResult"];

/** The pauses after consecutive failures. After the last, the schedule alone applies. */
const RETRY_MS = [1, 4, 16, 64, 256].map((minutes) => minutes * 60_000);
/** A scheduled backup may take this long before it counts as overdue. */
const GRACE_MS = 6 * 3_600_000;

function nextAfter(schedule: string, after: number): number | undefined {
  if (schedule === "never") return undefined;
  return nextDate(parseCalendar(schedule), new Date(after))?.getTime();
}

/** Returns the result of the backup that made a snapshot. Hints name a restore only if there is one. */
export function resultOf({ id, time, method = "" }: Snapshot): Result {
  return { attemptedAt: time, failures: 0, last: { at: time, snapshot: id, method } };
}

/**
 * Returns the time from which an item's schedule counts. New data has missed no backup, and one that began
 * at once could stop a database during its first set-up, which its image would not repeat.
 */
export function scheduledSince(view: ClusterView, { since }: Settings, key: string): number {
  return Math.max(since, view.records.backupItem.get(key)?.value.since ?? 0);
}

/** Returns when the next attempt is due. A time that was missed is due until it is made up for. */
export function dueAt(
  schedule: string,
  since: number,
  result: Result | undefined,
): number | undefined {
  const scheduled = nextAfter(schedule, Math.max(since, result?.attemptedAt ?? 0));
  // No retry makes an outdated copy current.
  if (result?.error === OUTDATED) return scheduled;
  const pauseMs = RETRY_MS[(result?.failures ?? 0) - 1];
  if (result === undefined || pauseMs === undefined || result.attemptedAt < since) return scheduled;
  return Math.min(result.attemptedAt + pauseMs, scheduled ?? Number.POSITIVE_INFINITY);
}

/** Tells whether a scheduled time has long passed without a success. */
export function isOverdue(
  schedule: string,
  since: number,
  result: Result | undefined,
  now: number,
): boolean {
  const expected = nextAfter(schedule, Math.max(since, result?.last?.at ?? 0));
  return expected !== undefined && now > expected + GRACE_MS;
}
