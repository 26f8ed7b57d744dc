import { UnitsError } from "../errors.js";
import { type CivilTime, Clock, plainSeconds, toCivil, weekdayOf } from "./civil.js";
import { formatCalendar } from "./format.js";
import {
  type CalendarComponent,
  type CalendarField,
  type CalendarSpec,
  SECOND_MICROSECONDS,
  YEAR_MAX,
} from "./spec.js";
import { defaultTimeZones, type TimeZone, type TimeZones, UTC } from "./time-zone.js";

/** The latest time that systemd can print: the last second of 9999-12-30. */
export const TIMESTAMP_MAX = 253_402_214_399_000_000;

/** The search's iteration limit, as in systemd. */
const ROUNDS_MAX = 1000;

/**
 * Returns the next elapse after a date (default: now), or undefined if there is none. The precision
 * is milliseconds; {@link nextElapse} uses microseconds. Unlike `nextElapse`, it returns a result
 * even if systemd's search would loop.
 *
 * @throws UnitsError as `nextElapse`.
 *
 * @example
 * ```ts
 * nextDate(parseCalendar("Mon..Fri 09:00 Europe/Berlin")); // a Date
 * ```
 */
export function nextDate(
  spec: CalendarSpec,
  after: Date = new Date(),
  zones: TimeZones = defaultTimeZones(),
): Date | undefined {
  const from = after.getTime() * 1000;
  const found = search(spec, from, zones, "as-systemd");
  const next = found === "endless" ? search(spec, from, zones, "corrected") : found;
  if (next === "endless") throw endlessSearchError(spec, zones);
  return next === undefined ? undefined : new Date(Math.ceil(next / 1000));
}

/**
 * Returns the next elapse after an instant, in microseconds since the epoch, or undefined if there
 * is none before the end of 2199. Clock changes are handled as in systemd: a repeated hour uses the
 * current offset, and a time that does not exist is skipped.
 *
 * @throws UnitsError "invalid-value" if the instant is out of range, or "endless" if systemd's
 * search loops, as it does for `0/7:00` in Berlin on the evening before daylight saving time.
 *
 * @example
 * ```ts
 * const zones = intlTimeZones("Europe/Berlin");
 * nextElapse(parseCalendar("Mon 03:00", zones), Date.now() * 1000, zones);
 * ```
 */
export function nextElapse(
  spec: CalendarSpec,
  after: number,
  zones: TimeZones = defaultTimeZones(),
): number | undefined {
  const found = search(spec, after, zones, "as-systemd");
  if (found === "endless") throw endlessSearchError(spec, zones);
  return found;
}

/** Whether to reproduce systemd's bug at clock changes ("as-systemd") or avoid it ("corrected"). */
type DstMode = "as-systemd" | "corrected";

function search(
  spec: CalendarSpec,
  after: number,
  zones: TimeZones,
  dstMode: DstMode,
): number | "endless" | undefined {
  if (!(after >= 0 && after <= TIMESTAMP_MAX)) {
    throw new UnitsError("invalid-value", `${after} is outside systemd's time range.`);
  }
  return new Search(spec, zoneOf(spec, zones), after + 1, dstMode).next();
}

function endlessSearchError(spec: CalendarSpec, zones: TimeZones): UnitsError {
  const message = `Cannot compute the next elapse of ${formatCalendar(spec, zones)}: iteration limit reached.`;
  return new UnitsError("endless", message);
}

/**
 * Yields the elapse times after an instant, in order, until there are no more.
 *
 * @example
 * ```ts
 * const after = Date.UTC(2026, 0, 1) * 1000;
 * const [first] = elapses(parseCalendar("*-*-* 09:00 UTC"), after);
 * new Date(first / 1000).toISOString(); // "2026-01-01T09:00:00.000Z"
 * ```
 */
export function* elapses(
  spec: CalendarSpec,
  after: number,
  zones: TimeZones = defaultTimeZones(),
): Generator<number, void> {
  let at = nextElapse(spec, after, zones);
  while (at !== undefined) {
    yield at;
    at = nextElapse(spec, at, zones);
  }
}

function zoneOf({ zone }: CalendarSpec, zones: TimeZones): TimeZone {
  if (zone === undefined) return zones.local;
  if (zone === "UTC") return UTC;
  const found = zones.find(zone);
  if (found === undefined) throw new UnitsError("invalid-value", `Unknown time zone ${zone}.`);
  return found;
}

/** The result of advancing one time field to a value that the expression allows. */
type Step = "same" | "moved" | "none";

/** Whether a time exists. `moved` means that it was normalised to a later one. */
type Existence = "exists" | "moved" | "none";

/** Time fields from largest to smallest. Changing one resets those after it. */
const UNITS = ["year", "month", "day", "hour", "minute", "second"] as const;
type Unit = (typeof UNITS)[number];

class Search {
  readonly #spec: CalendarSpec;
  readonly #dstMode: DstMode;
  readonly #clock: Clock;
  /** The wall-clock start time, in microseconds as if it were UTC. */
  readonly #start: number;
  #time: CivilTime;
  #microsecond: number;
  /** True once a candidate fell before the start. From then on the zone decides the DST flag. */
  #wentBack = false;

  constructor(spec: CalendarSpec, zone: TimeZone, from: number, dstMode: DstMode) {
    this.#spec = spec;
    this.#dstMode = dstMode;
    this.#clock = new Clock(zone);
    this.#time = toCivil(zone, Math.floor(from / SECOND_MICROSECONDS));
    this.#microsecond = from % SECOND_MICROSECONDS;
    this.#start = this.#shown();
  }

  next(): number | "endless" | undefined {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const outcome = this.#round();
      if (outcome === "never") return undefined;
      if (outcome === "again") continue;
      const seconds = this.#clock.toSeconds(this.#time);
      if (seconds === undefined || seconds < 0) return undefined;
      return seconds * SECOND_MICROSECONDS + this.#microsecond;
    }
    return "endless";
  }

  /**
   * Advances each field in turn. A field with no allowed value left carries into the next larger.
   */
  #round(): "found" | "again" | "never" {
    this.#normalize();
    const { year, month, day, hour, minute } = this.#spec;
    if (this.#advance("year", year) === "none" || this.#exists() !== "exists") return "never";
    for (const [unit, field] of [
      ["month", month],
      ["day", day],
      ["hour", hour],
      ["minute", minute],
    ] as const) {
      const outcome = this.#settle(unit, this.#advance(unit, field));
      if (outcome !== "exists") return "again";
      if (unit === "day" && !this.#isWeekday()) {
        this.#carry("day");
        return "again";
      }
    }
    if (this.#settle("second", this.#advanceSeconds()) !== "exists") return "again";
    if (this.#shown() >= this.#start) return "found";
    // With negative DST (Dublin), a time in a gap moves backwards. Continue after the gap.
    this.#wentBack = true;
    this.#time.hour++;
    return "again";
  }

  #shown(): number {
    return plainSeconds(this.#time) * SECOND_MICROSECONDS + this.#microsecond;
  }

  #normalize(): void {
    const seconds = this.#clock.toSeconds(this.#time);
    if (seconds !== undefined) this.#time = toCivil(this.#clock.zone, seconds);
    if (!this.#wentBack) this.#time.isDst = this.#spec.isDst;
  }

  #advance(unit: Unit, field: CalendarField): Step {
    const value = this.#earliest(field, this.#time[unit], unit === "day" && this.#spec.endOfMonth);
    if (value === undefined) return "none";
    if (value === this.#time[unit]) return "same";
    this.#time[unit] = value;
    this.#restart(unit);
    return "moved";
  }

  #advanceSeconds(): Step {
    const now = this.#time.second * SECOND_MICROSECONDS + this.#microsecond;
    const value = this.#earliest(this.#spec.microsecond, now, false);
    if (value === undefined) return "none";
    this.#time.second = Math.floor(value / SECOND_MICROSECONDS);
    this.#microsecond = value % SECOND_MICROSECONDS;
    return value === now ? "same" : "moved";
  }

  /**
   * Checks the time after advancing `unit`, and carries into the next larger unit if it is invalid.
   */
  #settle(unit: Unit, step: Step): Existence {
    const existence = step === "none" ? "none" : this.#exists();
    if (existence === "none") this.#carry(UNITS[UNITS.indexOf(unit) - 1]!);
    return existence;
  }

  #carry(unit: Unit): void {
    this.#time[unit]++;
    this.#restart(unit);
  }

  /** Resets the fields smaller than `unit`. */
  #restart(unit: Unit): void {
    for (const smaller of UNITS.slice(UNITS.indexOf(unit) + 1)) {
      this.#time[smaller] = smaller === "month" || smaller === "day" ? 1 : 0;
    }
    this.#microsecond = 0;
  }

  /** Checks that the time exists, and advances past one that does not (June 31, or a DST gap). */
  #exists(): Existence {
    const time = this.#time;
    if (time.year > YEAR_MAX) return "none";
    const seconds = this.#clock.toSeconds(time);
    if (seconds === undefined || seconds < 0) return "none";
    const shown = toCivil(this.#clock.zone, seconds);
    const index = UNITS.findIndex((unit) => shown[unit] !== time[unit]);
    const changed = UNITS[index];
    if (changed === undefined) return "exists";
    if (shown[changed] < time[changed]) return "none";
    // Reset only the next smaller field. The others are already reset, or were never set.
    const below = UNITS[index + 1];
    if (below !== undefined) shown[below] = below === "month" || below === "day" ? 1 : 0;
    // systemd keeps the DST flag from after the overflow when it resets the field. If a clock
    // change lies in between, the result is an hour early, before the overflow, and the search
    // loops.
    this.#time = this.#dstMode === "corrected" ? { ...shown, isDst: this.#spec.isDst } : shown;
    return "moved";
  }

  #isWeekday(): boolean {
    const { weekdays } = this.#spec;
    if (weekdays === undefined) return true;
    const seconds = this.#clock.toSeconds(this.#time);
    if (seconds === undefined || seconds < 0) return false;
    const { offset } = this.#clock.zone.at(seconds);
    return (weekdays & (1 << weekdayOf(seconds + offset))) !== 0;
  }

  /** The least value from `from` on that the field allows. */
  #earliest(field: CalendarField, from: number, backwards: boolean): number | undefined {
    if (field === undefined) return from;
    let found: number | undefined;
    for (const one of field) {
      const value = earliestOf(backwards ? this.#fromEnd(one) : one, from);
      if (value !== undefined && (found === undefined || value < found)) found = value;
    }
    return found;
  }

  /** Converts days counted from the month's end to days of the current month. */
  #fromEnd({ start, stop, repeat }: CalendarComponent): CalendarComponent {
    const days = [this.#dayFromEnd(start), this.#dayFromEnd(stop ?? NO_DAY)] as const;
    const [first, last] = days[1] === NO_DAY ? days : ([days[1], days[0]] as const);
    return {
      start: first,
      ...(last === NO_DAY ? {} : { stop: last }),
      ...(repeat === undefined ? {} : { repeat }),
    };
  }

  #dayFromEnd(day: number): number {
    const { month } = this.#time;
    const seconds = this.#clock.toSeconds({ ...this.#time, month: month + 1, day: 1 - day });
    if (seconds === undefined || seconds < 0) return NO_DAY;
    const shown = toCivil(this.#clock.zone, seconds);
    return shown.month === month ? shown.day : NO_DAY;
  }
}

/** systemd's value for a day that does not exist. */
const NO_DAY = -1;

function earliestOf(
  { start, stop, repeat = 0 }: CalendarComponent,
  from: number,
): number | undefined {
  if (start >= from) return start;
  if (repeat === 0) return undefined;
  const value = start + repeat * Math.ceil((from - start) / repeat);
  return stop === undefined || value <= stop ? value : undefined;
}
