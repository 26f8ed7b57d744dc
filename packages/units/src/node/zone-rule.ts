import { daysFromCivil } from "../calendar/civil.js";
import type { TimeZone, ZoneMoment } from "../calendar/time-zone.js";

/** A zone's offsets, defined by a rule that repeats every year. */
export interface ZoneRule {
  readonly abbreviations: readonly [string, string];
  at(seconds: number): ZoneMoment;
}

/** Returns a year's transition time, in seconds of local time as if it were UTC. */
type Change = (year: number) => number;

const RULE =
  /^(?<std>[A-Za-z]{3,}|<[^>]+>)(?<offset>[\d:+-]+)(?:(?<dst>[A-Za-z]{3,}|<[^>]+>)(?<ahead>[\d:+-]*)(?:,(?<begin>[^,]+),(?<end>[^,]+))?)?$/;

/** The US transition dates, which the C library uses if a rule gives none. */
const USUAL = ["M3.2.0", "M11.1.0"] as const;

/**
 * Builds the zone for a TZ value that is a rule. As in the C library, an invalid value gives UTC,
 * with its leading letters as the abbreviation.
 */
export function zoneOfRule(text: string): TimeZone | undefined {
  const rule = parseZoneRule(text) ?? parseZoneRule(`${/^[A-Za-z]*/.exec(text)}0`);
  return rule && { name: text, ...rule };
}

/** Reads a rule such as `CET-1CEST,M3.5.0,M10.5.0/3` (POSIX, "TZ"); undefined for anything else. */
export function parseZoneRule(text: string): ZoneRule | undefined {
  const groups = RULE.exec(text)?.groups;
  if (groups === undefined) return undefined;
  const { std = "", offset = "", dst, ahead = "", begin = USUAL[0], end = USUAL[1] } = groups;
  const standard: ZoneMoment = {
    offset: -readDuration(offset),
    isDst: false,
    abbreviation: bare(std),
  };
  const beginning = readChange(begin);
  const ending = readChange(end);
  if (dst === undefined || beginning === undefined || ending === undefined) {
    const names = [standard.abbreviation, standard.abbreviation] as const;
    return { abbreviations: names, at: () => standard };
  }
  const summer: ZoneMoment = {
    offset: ahead === "" ? standard.offset + 3600 : -readDuration(ahead),
    isDst: true,
    abbreviation: bare(dst),
  };
  return {
    abbreviations: [standard.abbreviation, summer.abbreviation],
    at: (seconds) => {
      const year = new Date((seconds + standard.offset) * 1000).getUTCFullYear();
      // Each transition is given in the local time that applies before it.
      const from = beginning(year) - standard.offset;
      const to = ending(year) - summer.offset;
      const inside = from < to ? seconds >= from && seconds < to : seconds >= from || seconds < to;
      return inside ? summer : standard;
    },
  };
}

function bare(name: string): string {
  return name.replace(/^<|>$/g, "");
}

/** `3`, `-5:30`, `3:0:15` as seconds. */
function readDuration(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.replace(/^[+-]/, "").split(":").map(Number);
  const total = hours * 3600 + minutes * 60 + seconds;
  return text.startsWith("-") ? -total : total;
}

/**
 * Parses a transition date:
 * - `M3.5.0/2`: the last (5) Sunday (0) of March at 02:00, which is the default time.
 * - `J60`: the 60th day of the year, not counting February 29.
 * - `59`: the zero-based day of the year, counting February 29.
 */
function readChange(text: string): Change | undefined {
  const match = /^(?:M(\d+)\.(\d)\.(\d)|(J?)(\d+))(?:\/([\d:+-]+))?$/.exec(text);
  if (match === null) return undefined;
  const [, month, week, weekday, fixed, day, time = "2"] = match;
  const second = readDuration(time);
  if (month !== undefined) {
    const [inMonth, inWeek] = [Number(month), Number(weekday)];
    return (year) => dayOf(year, inMonth, Number(week), inWeek) * 86_400 + second;
  }
  const days = Number(day);
  return (year) => {
    const january = daysFromCivil(year, 1, 1);
    const number = fixed === "J" ? days - 1 : days;
    const isBehindLeapDay = fixed === "J" && days >= 60 && daysFromCivil(year, 3, 1) - january > 59;
    return (january + number + (isBehindLeapDay ? 1 : 0)) * 86_400 + second;
  };
}

/** The `week`th `weekday` (5: the last, 0: Sunday) of a month, in days since 1970. */
function dayOf(year: number, month: number, week: number, weekday: number): number {
  const first = daysFromCivil(year, month, 1);
  const length = daysFromCivil(year, month + 1, 1) - first;
  // 1970-01-01 was a Thursday.
  const shift = (((weekday - first - 4) % 7) + 7) % 7;
  const day = shift + (week - 1) * 7;
  return first + (day >= length ? day - 7 : day);
}
