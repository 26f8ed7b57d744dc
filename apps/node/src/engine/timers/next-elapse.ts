import { createHash } from "node:crypto";
import { nextDate, type TimerSection, type TimerTrigger } from "@flotilla/units";
import type { TimerRecord } from "../../state/records.js";

/** Two clocks that differ by more are not both right, milliseconds. */
const CLOCKS_MS = 60_000;

/** What has happened so far; milliseconds since the epoch. */
export interface TimerPast {
  readonly activatedAt: number;
  readonly elapsedAt: number | undefined;
  /** When the run that it started last was over, by the clock of its machine; undefined while it goes on. */
  readonly endedAt: number | undefined;
}

/**
 * When a timer of the cluster elapses next, in milliseconds since the epoch; undefined for never. It is
 * systemd.timer(5) without a machine: there is no boot to count from, and what the cluster was not
 * there for is due at once with Persistent=, or when it is no more than AccuracySec= ago. Everybody
 * comes to the same time, also with RandomizedDelaySec=.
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
  const { endedAt } = past;
  // A machine whose clock is ahead cannot say when the run was over: it counts from its start.
  const isBelieved = endedAt === undefined || endedAt <= now + CLOCKS_MS;
  const known = isBelieved ? past : { ...past, endedAt: after };
  const times = timer.triggers.flatMap((trigger) => timeOf(trigger, known, since) ?? []);
  if (times.length === 0) return undefined;
  const next = Math.min(...times);
  return next + delayOf(unit, timer, next);
}

function timeOf(
  trigger: TimerTrigger,
  { activatedAt, elapsedAt, endedAt }: TimerPast,
  since: number,
): number | undefined {
  switch (trigger.base) {
    case "calendar":
      return nextDate(trigger.calendar, new Date(since))?.getTime();
    case "active": {
      const at = activatedAt + trigger.afterMs;
      return elapsedAt !== undefined && elapsedAt >= at ? undefined : at;
    }
    case "unit-active":
      return elapsedAt === undefined ? undefined : elapsedAt + trigger.afterMs;
    case "unit-inactive":
      if (endedAt === undefined) return undefined;
      // It cannot have ended before it began, whatever the machine's clock says.
      return Math.max(endedAt, elapsedAt ?? 0) + trigger.afterMs;
    case "boot":
    case "startup":
      return undefined;
  }
}

/**
 * The record of a timer whose times are still to come, as an engine wrote it whose clock was ahead, with its last time
 * now; undefined for one that is right. Else the timer would stand still until then.
 */
export function setBack(record: TimerRecord, now: number): TimerRecord | undefined {
  const { activatedAt, elapsedAt } = record;
  const ahead = Math.max(activatedAt, elapsedAt ?? 0) - now;
  if (ahead <= CLOCKS_MS) return undefined;
  return {
    ...record,
    activatedAt: activatedAt - ahead,
    ...(elapsedAt === undefined ? {} : { elapsedAt: elapsedAt - ahead }),
  };
}

/** By chance from one time to the next, and still the same for whoever leads. */
function delayOf(unit: string, timer: TimerSection, next: number): number {
  const { randomizedDelayMs, fixedRandomDelay } = timer;
  if (randomizedDelayMs === 0) return 0;
  const seed = fixedRandomDelay ? unit : `${unit} ${next}`;
  const share = createHash("sha256").update(seed).digest().readUInt32BE(0) / 2 ** 32;
  return Math.floor(share * randomizedDelayMs);
}
