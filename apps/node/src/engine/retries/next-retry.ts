import type { FailureRecord } from "../../state/records.js";
import { backoffMs, FORGET_MS } from "../../state/runs/backoff.js";

/** The facts about a unit that its retries depend on. */
export interface FailingUnit {
  readonly launch: string;
  /** The unit's current machine, if that has given up on it. */
  readonly gaveUpOn: string | undefined;
  /** That machine could not prepare it. */
  readonly isUnprepared?: boolean;
  /** The unit is unscheduled, and no machine fits. */
  readonly unplaced: boolean;
}

/** The next single step for a failing unit. */
export type Retry =
  | { readonly type: "wait"; readonly ms: number | undefined }
  /** Write this record and, if `leaves` is set, unschedule the unit. */
  | { readonly type: "write"; readonly record: FailureRecord; readonly leaves: boolean }
  | { readonly type: "forget" };

/**
 * Decides the next step after a machine has given up on a unit. The unit stays there, failed, for a
 * growing delay, and is then retried on a machine where it has not failed yet. Once none is left,
 * all machines are eligible again.
 */
export function nextRetry(
  unit: FailingUnit | undefined,
  known: FailureRecord | undefined,
  now: number,
): Retry {
  if (unit === undefined) return known === undefined ? { type: "wait", ms: undefined } : FORGET;
  const { launch, gaveUpOn, isUnprepared, unplaced } = unit;
  const record = known?.launch === launch ? known : undefined;
  if (gaveUpOn !== undefined && record?.waitsOn !== gaveUpOn) {
    const count = (record?.count ?? 0) + 1;
    const noted = { launch, count, at: now, waitsOn: gaveUpOn, on: record?.on ?? [] };
    return {
      type: "write",
      record: isUnprepared ? { ...noted, isUnprepared } : noted,
      leaves: false,
    };
  }
  if (record === undefined) return known === undefined ? { type: "wait", ms: undefined } : FORGET;
  const { waitsOn, ...rest } = record;
  if (gaveUpOn !== undefined) {
    const ms = retryAt(record) - now;
    // If the clock was set back, never wait longer than one delay.
    if (ms > 0 && ms <= backoffMs(record.count)) return { type: "wait", ms };
    const on = [...new Set([...record.on, gaveUpOn])];
    return { type: "write", record: { ...rest, on }, leaves: true };
  }
  // The unit was unscheduled or restarted by something else.
  if (waitsOn !== undefined) return { type: "write", record: rest, leaves: false };
  if (unplaced && record.on.length > 0) {
    return { type: "write", record: { ...rest, on: [] }, leaves: false };
  }
  const left = record.at + FORGET_MS - now;
  return left > 0 && left <= FORGET_MS ? { type: "wait", ms: left } : FORGET;
}

const FORGET: Retry = { type: "forget" };

/** Returns when a waiting unit is retried, in milliseconds since the epoch. */
export function retryAt({ at, count }: FailureRecord): number {
  return at + backoffMs(count);
}
