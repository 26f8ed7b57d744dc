import { UpdateError } from "../errors.js";

const MINUTE_MS = 60_000;
const DAY_MINUTES = 24 * 60;
const WEEK_MINUTES = 7 * DAY_MINUTES;
/** 1 January 1970 was a Thursday. */
const DAYS = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];

/** A daily or weekly period, in minutes. */
export interface MaintenanceWindow {
  /** From midnight UTC, on a Thursday if the window is weekly. */
  readonly start: number;
  readonly length: number;
  readonly period: number;
}

/** Parses `[DAY ]HH:MM-HH:MM` in UTC, such as `Sat 22:00-04:00`. Throws `invalid-window`. */
export function parseWindow(text: string): MaintenanceWindow {
  const time = "([01]?\\d|2[0-3]):([0-5]\\d)";
  const match = new RegExp(`^(?:(${DAYS.join("|")}) +)?${time}-${time}$`, "i").exec(text.trim());
  if (match === null) {
    throw new UpdateError("invalid-window", `invalid maintenance window ${JSON.stringify(text)}`, {
      hint: 'write [DAY ]HH:MM-HH:MM in UTC, such as "Sat 22:00-04:00"',
    });
  }
  const minutesAt = (index: number): number => Number(match[index]) * 60 + Number(match[index + 1]);
  const start = minutesAt(2);
  const length = modulo(minutesAt(4) - start, DAY_MINUTES) || DAY_MINUTES;
  if (match[1] === undefined) return { start, length, period: DAY_MINUTES };
  const day = DAYS.indexOf(match[1].toLowerCase());
  return { start: day * DAY_MINUTES + start, length, period: WEEK_MINUTES };
}

/** Returns the milliseconds until a window opens: 0 if one is open, or if there are none. */
export function untilWindow(windows: readonly MaintenanceWindow[], now: number): number {
  const waits = windows.map(({ start, length, period }) => {
    const elapsed = modulo(now - start * MINUTE_MS, period * MINUTE_MS);
    return elapsed < length * MINUTE_MS ? 0 : period * MINUTE_MS - elapsed;
  });
  return waits.length === 0 ? 0 : Math.min(...waits);
}

function modulo(value: number, divisor: number): number {
  return ((value % divisor) + divisor) % divisor;
}
