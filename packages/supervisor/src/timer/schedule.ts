import {
  type CalendarSpec,
  nextDate,
  parseCalendar,
  parseTimeSpan,
  type TimeZones,
  UnitsError,
} from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";

/** The event that a time span is relative to (systemd.timer(5)). */
export type TimerBase =
  "OnActiveSec" | "OnBootSec" | "OnStartupSec" | "OnUnitActiveSec" | "OnUnitInactiveSec";

export type TimerValue =
  | { readonly base: TimerBase; readonly ms: number }
  | { readonly base: "OnCalendar"; readonly calendar: CalendarSpec };

/** The parsed [Timer] section. Times are milliseconds. */
export interface TimerSettings {
  readonly values: readonly TimerValue[];
  /** Also elapse when the clock is set, or when the time zone changes. */
  readonly onClockChange: boolean;
  readonly onTimezoneChange: boolean;
  readonly unit: string;
  readonly persistent: boolean;
  readonly randomizedDelayMs: number;
  readonly fixedRandomDelay: boolean;
  readonly remainAfterElapse: boolean;
}

/** The base times of spans, in monotonic milliseconds; undefined if the event has not occurred. */
export interface SpanBases {
  readonly now: number;
  readonly bootedAt: number;
  /** When the supervisor began. */
  readonly startedAt: number;
  readonly activatedAt: number;
  /** When the timer last elapsed since it was started. */
  readonly triggeredAt: number | undefined;
  /** When the triggered unit last left, and last entered, the inactive or failed state. */
  readonly unitActiveAt: number | undefined;
  readonly unitInactiveAt: number | undefined;
}

/** The base times of calendar events, in milliseconds since the epoch. */
export interface CalendarBases {
  /** When the supervisor began. */
  readonly startedAt: number;
  /** The last elapse, even under an earlier supervisor, or else the timer's start. */
  readonly after: number;
}

const BASES: readonly TimerBase[] = [
  "OnActiveSec",
  "OnBootSec",
  "OnStartupSec",
  "OnUnitActiveSec",
  "OnUnitInactiveSec",
];

export function readTimer(settings: UnitSettings): TimerSettings {
  const values = settings.all("Timer", [...BASES, "OnCalendar"]).flatMap(({ key, value }) => {
    const read = readValue(key, value);
    return read ? [read] : [];
  });
  return {
    values,
    onClockChange: settings.flag("Timer", "OnClockChange"),
    onTimezoneChange: settings.flag("Timer", "OnTimezoneChange"),
    unit: settings.last("Timer", "Unit") ?? settings.name.name.replace(/\.timer$/, ".service"),
    persistent: settings.flag("Timer", "Persistent"),
    randomizedDelayMs: settings.span("Timer", "RandomizedDelaySec", 0),
    fixedRandomDelay: settings.flag("Timer", "FixedRandomDelay"),
    remainAfterElapse: settings.flag("Timer", "RemainAfterElapse", true),
  };
}

function readValue(key: string, value: string): TimerValue | undefined {
  try {
    const base = BASES.find((name) => name === key);
    if (base) return { base, ms: parseTimeSpan(value) };
    return { base: "OnCalendar", calendar: parseCalendar(value) };
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}

/**
 * Returns the end of the earliest span on the clock of `past`, or undefined if none applies. A past
 * end is due now. It is pure, and follows systemd's `timer_enter_waiting`.
 */
export function nextSpanEnd(values: readonly TimerValue[], past: SpanBases): number | undefined {
  return soonest(values.map((value) => spanEnd(value, past)));
}

/** True for a one-time span that has already elapsed. */
export function isSpent(value: TimerValue, past: SpanBases): boolean {
  if (value.base === "OnUnitActiveSec" || value.base === "OnUnitInactiveSec") return false;
  const end = spanEnd(value, past);
  return past.triggeredAt !== undefined && end !== undefined && end < past.now;
}

/** Returns the next calendar event in milliseconds since the epoch, or undefined for never. */
export function nextCalendarTime(
  values: readonly TimerValue[],
  { startedAt, after }: CalendarBases,
  zones?: TimeZones,
): number | undefined {
  const times = values.map((value) => {
    const next =
      value.base === "OnCalendar" ? elapseAfter(value.calendar, after, zones) : undefined;
    // An event missed during downtime is due at startup.
    return next === undefined ? undefined : Math.max(next, startedAt);
  });
  return soonest(times);
}

function elapseAfter(
  calendar: CalendarSpec,
  after: number,
  zones: TimeZones | undefined,
): number | undefined {
  try {
    return nextDate(calendar, new Date(after), zones)?.getTime();
  } catch (error) {
    // Some valid expressions never match a time.
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}

function spanEnd(value: TimerValue, past: SpanBases): number | undefined {
  if (value.base === "OnCalendar") return undefined;
  const from = baseTime(value.base, past);
  return from === undefined ? undefined : from + value.ms;
}

function baseTime(base: TimerBase, past: SpanBases): number | undefined {
  switch (base) {
    case "OnActiveSec":
      return past.activatedAt;
    case "OnBootSec":
      return past.bootedAt;
    case "OnStartupSec":
      return past.startedAt;
    case "OnUnitActiveSec":
      return latest(past.unitActiveAt, past.triggeredAt);
    case "OnUnitInactiveSec":
      return latest(past.unitInactiveAt, past.triggeredAt);
  }
}

function latest(...times: readonly (number | undefined)[]): number | undefined {
  const known = times.filter((time) => time !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}

function soonest(times: readonly (number | undefined)[]): number | undefined {
  const known = times.filter((time) => time !== undefined);
  return known.length === 0 ? undefined : Math.min(...known);
}
