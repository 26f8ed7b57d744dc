import { createHash } from "node:crypto";
import { nextDate, type TimerSection, type TimerTrigger } from "@flotilla/units";
import type { TimerRecord } from "../../state/records.js";

/** A run's times count unless they are further in the future than this, in milliseconds. */
const CLOCKS_MS = 60_000;
/** Machines may differ by this much. A leader that set such a record back would repeat its elapse. */
const SUPPORTED_SKEW_MS = 5 * 60_000;

/** A timer's past events, in milliseconds since the epoch. */
export interface TimerPast {
  readonly activatedAt: number;
  readonly elapsedAt: number | undefined;
  /** The start of its unit's last run, whatever began it. */
  readonly startedAt?: number | undefined;
  /** The end of its unit's last run, by that machine's clock. Undefined while it runs. */
  readonly endedAt: number | undefined;
}

/**
 * Returns when a cluster-wide timer elapses next, in milliseconds since the epoch, or undefined for
 * never. It follows systemd.timer(5), and "boot" is the start of the timer. An elapse that
 * was missed while the cluster was down is due immediately with Persistent=, or if it is within
 * AccuracySec=. Every node computes the same time, even with RandomizedDelaySec=.
 */
export function nextOf(
  unit: string,
  timer: TimerSection,
  past: TimerPast,
  now: number,
): number | undefined {
  const after = past.elapsedAt ?? past.activatedAt;
  const missed = now - timer.accuracyMs - timer.randomizedDelayMs;
  const since = timer.persistent ? after : Math.max(after, missed);
  // Ignore the times of a clock that is ahead, and count from the last elapse instead.
  const plausible = (time: number | undefined): number | undefined =>
    time !== undefined && time > now + CLOCKS_MS ? after : time;
  const known = { ...past, startedAt: plausible(past.startedAt), endedAt: plausible(past.endedAt) };
  const times = timer.triggers.flatMap((trigger) => timeOf(trigger, known, since) ?? []);
  if (times.length === 0) return undefined;
  const next = Math.min(...times);
  return next + delayOf(unit, timer, next);
}

function timeOf(
  trigger: TimerTrigger,
  { activatedAt, elapsedAt, startedAt, endedAt }: TimerPast,
  since: number,
): number | undefined {
  switch (trigger.base) {
    case "calendar":
      return nextDate(trigger.calendar, new Date(since))?.getTime();
    case "boot":
    case "startup":
    case "active": {
      const at = activatedAt + trigger.afterMs;
      return elapsedAt !== undefined && elapsedAt >= at ? undefined : at;
    }
    case "unit-active":
      if (elapsedAt === undefined && startedAt === undefined) return undefined;
      return Math.max(elapsedAt ?? 0, startedAt ?? 0) + trigger.afterMs;
    case "unit-inactive":
      if (endedAt === undefined) return undefined;
      // It cannot have ended before it began, whatever the machine's clock says.
      return Math.max(endedAt, elapsedAt ?? 0) + trigger.afterMs;
  }
}

/**
 * Corrects a record that an engine with a fast clock dated in the future, by shifting its latest
 * time to now. Otherwise the timer would stall until then. Returns undefined if the record is
 * correct.
 */
export function setBack(record: TimerRecord, now: number): TimerRecord | undefined {
  const { activatedAt, elapsedAt, job } = record;
  const ahead = Math.max(activatedAt, elapsedAt ?? 0, job?.startedAt ?? 0) - now;
  if (ahead <= SUPPORTED_SKEW_MS) return undefined;
  return {
    ...record,
    activatedAt: activatedAt - ahead,
    ...(elapsedAt === undefined ? {} : { elapsedAt: elapsedAt - ahead }),
    ...(job?.startedAt === undefined ? {} : { job: { ...job, startedAt: job.startedAt - ahead } }),
  };
}

/** A pseudo-random delay that varies between elapses, but is the same for every leader. */
function delayOf(unit: string, timer: TimerSection, next: number): number {
  const { randomizedDelayMs, fixedRandomDelay } = timer;
  if (randomizedDelayMs === 0) return 0;
  const seed = fixedRandomDelay ? unit : `${unit} ${next}`;
  const share = createHash("sha256").update(seed).digest().readUInt32BE(0) / 2 ** 32;
  return Math.floor(share * randomizedDelayMs);
}
