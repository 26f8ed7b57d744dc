import type { TimeZone } from "./time-zone.js";

/** A wall-clock date and time. Fields may overflow until it is converted to an instant. */
export interface CivilTime {
  year: number;
  /** 1 to 12. */
  month: number;
  day: number;
  hour: number;
  minute: number;
  second: number;
  /** Whether this is daylight saving time. If undefined, the zone's rules decide. */
  isDst: boolean | undefined;
}

const DAY_SECONDS = 86_400;

/** Days from 1970-01-01 to a date of the proleptic Gregorian calendar; `day` may overflow. */
export function daysFromCivil(year: number, month: number, day: number): number {
  const months = year * 12 + (month - 1);
  const date = new Date(0);
  date.setUTCFullYear(Math.floor(months / 12), ((months % 12) + 12) % 12, 1);
  return date.getTime() / (DAY_SECONDS * 1000) + (day - 1);
}

/** Returns the day of the week, where 0 is Monday. */
export function weekdayOf(seconds: number): number {
  const days = Math.floor(seconds / DAY_SECONDS);
  return (((days + 3) % 7) + 7) % 7;
}

/** The fields as seconds, as if they were UTC. */
export function plainSeconds({ year, month, day, hour, minute, second }: CivilTime): number {
  return daysFromCivil(year, month, day) * DAY_SECONDS + hour * 3600 + minute * 60 + second;
}

/** Converts an instant to the zone's wall-clock time. */
export function toCivil(zone: TimeZone, seconds: number): CivilTime {
  const { offset, isDst } = zone.at(seconds);
  const date = new Date((seconds + offset) * 1000);
  return {
    year: date.getUTCFullYear(),
    month: date.getUTCMonth() + 1,
    day: date.getUTCDate(),
    hour: date.getUTCHours(),
    minute: date.getUTCMinutes(),
    second: date.getUTCSeconds(),
    isDst,
  };
}

/** Attempts after which a wall-clock time is considered unrepresentable. */
const PROBES_MAX = 6;
/** The step and range of the search for a nearby instant with the requested DST flag. */
const STRIDE_SECONDS = 601_200;
const SEARCH_SECONDS = 536_454_000 / 2 + STRIDE_SECONDS;

/**
 * Converts a zone's wall-clock times to instants like glibc's mktime(3), which systemd relies on.
 * An ambiguous time resolves to the most recently used offset. A time in a gap is shifted by the
 * length of the gap.
 */
export class Clock {
  readonly zone: TimeZone;
  /** The UTC offset of the last result, which is the next search's first guess. */
  #offset = 0;

  constructor(zone: TimeZone) {
    this.zone = zone;
  }

  /** Returns the instant in seconds, or undefined if there is none. */
  toSeconds(time: CivilTime): number | undefined {
    // Add overflowing seconds after converting second 59, regardless of clock changes.
    const second = Math.min(time.second, 59);
    const wanted = plainSeconds({ ...time, second });
    const found = this.#search(wanted, time.isDst);
    if (found === undefined) return undefined;
    this.#offset = wanted - found;
    return found + time.second - second;
  }

  /** Repeatedly corrects a guess by its error until the error is zero. */
  #search(wanted: number, isDst: boolean | undefined): number | undefined {
    let at = wanted - this.#offset;
    let before = at;
    let last = at;
    let lastDst = false;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const moment = this.zone.at(at);
      const error = wanted - (at + moment.offset);
      if (error === 0) {
        const fits = isDst === undefined || isDst === moment.isDst;
        return fits ? at : this.#withDst(isDst, wanted, at);
      }
      const prefers = isDst === undefined ? !lastDst || moment.isDst : isDst !== moment.isDst;
      // Oscillating between two offsets means that the time lies in the gap between them.
      if (at === before && at !== last && prefers) return at;
      before = last;
      last = at;
      at += error;
      lastDst = moment.isDst;
    }
    return undefined;
  }

  /** Converts the time using the offset of the nearest instant that has the requested DST flag. */
  #withDst(isDst: boolean, wanted: number, near: number): number | undefined {
    for (let delta = STRIDE_SECONDS; delta < SEARCH_SECONDS; delta += STRIDE_SECONDS) {
      for (const other of [near - delta, near + delta]) {
        const moment = this.zone.at(other);
        if (moment.isDst === isDst) return wanted - moment.offset;
      }
    }
    return undefined;
  }
}
