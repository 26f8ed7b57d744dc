import type { FailureRecord } from "../../state/records.js";

/** From the first failure to the next try, milliseconds; twice as long after each further one. */
const FIRST_MS = 1_000;
const MOST_MS = 600_000;
/** After so long without another failure all is forgotten, milliseconds. */
const FORGET_MS = 3_600_000;

/** A unit as its retries see it. */
export interface FailingUnit {
  readonly launch: string;
  /** The machine that has given it up, where it still is. */
  readonly gaveUpOn: string | undefined;
  /** It has no machine, and there is none for it. */
  readonly homeless: boolean;
}

/** What is to be done about a unit that fails; at most one thing at a time. */
export type Retry =
  | { readonly type: "wait"; readonly ms: number | undefined }
  /** Remember this; and, where it `leaves`, take the unit off its machine. */
  | { readonly type: "write"; readonly record: FailureRecord; readonly leaves: boolean }
  | { readonly type: "forget" };

/**
 * What comes after a machine has given a unit up: it stays there, as failed, for a delay that grows,
 * and is then tried on a machine where it has not failed yet. When no such machine is left all may try
 * again.
 */
export function nextRetry(
  unit: FailingUnit | undefined,
  known: FailureRecord | undefined,
  now: number,
): Retry {
  if (unit === undefined) return known === undefined ? { type: "wait", ms: undefined } : FORGET;
  const { launch, gaveUpOn, homeless } = unit;
  const record = known?.launch === launch ? known : undefined;
  if (gaveUpOn !== undefined && record?.waitsOn !== gaveUpOn) {
    const count = (record?.count ?? 0) + 1;
    const noted = { launch, count, at: now, waitsOn: gaveUpOn, on: record?.on ?? [] };
    return { type: "write", record: noted, leaves: false };
  }
  if (record === undefined) return known === undefined ? { type: "wait", ms: undefined } : FORGET;
  const { waitsOn, ...rest } = record;
  if (gaveUpOn !== undefined) {
    const ms = retryAt(record) - now;
    // A clock that was set back makes nobody wait for longer than once.
    if (ms > 0 && ms <= delayAfter(record.count)) return { type: "wait", ms };
    const on = [...new Set([...record.on, gaveUpOn])];
    return { type: "write", record: { ...rest, on }, leaves: true };
  }
  // Somebody else took it away, or started it again.
  if (waitsOn !== undefined) return { type: "write", record: rest, leaves: false };
  if (homeless && record.on.length > 0) {
    return { type: "write", record: { ...rest, on: [] }, leaves: false };
  }
  const left = record.at + FORGET_MS - now;
  return left > 0 && left <= FORGET_MS ? { type: "wait", ms: left } : FORGET;
}

const FORGET: Retry = { type: "forget" };

/** When a unit that waits on its machine is tried again, milliseconds since the epoch. */
export function retryAt({ at, count }: FailureRecord): number {
  return at + delayAfter(count);
}

function delayAfter(count: number): number {
  return Math.min(MOST_MS, FIRST_MS * 2 ** (count - 1));
}
