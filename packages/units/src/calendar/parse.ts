import { UnitsError } from "../errors.js";
import { fromCron, fromWordAndTime } from "./cron.js";
import { formatCalendar, WEEKDAYS } from "./format.js";
import {
  type CalendarComponent,
  type CalendarField,
  type CalendarSpec,
  COMPONENTS_MAX,
  isPossible,
  normalizeSpec,
  SECOND_MICROSECONDS,
} from "./spec.js";
import { defaultTimeZones, type TimeZones } from "./time-zone.js";

const INT_MAX = 0x7fff_ffff;
const UINT64_MAX = 2n ** 64n - 1n;
/** The range of instants whose year fits the C library's 32-bit field. */
const INSTANT_MAX = 67767976233532799n;
const INSTANT_MIN = -67768040609740800n;

/**
 * Parses and normalises a calendar expression such as `Mon..Fri 9:00`, `*-*~1`, `hourly` or
 * `*:0/15 Europe/Berlin` (systemd.time(7), "Calendar Events").
 *
 * @param zones - the source of named time zones and of the local zone.
 * @throws UnitsError "invalid-value", "out-of-range" or "too-many-values".
 *
 * @example
 * ```ts
 * formatCalendar(parseCalendar("Sat,Sun 12")); // throws: a time has a colon
 * formatCalendar(parseCalendar("Sat,Sun 12:00")); // "Sat,Sun *-*-* 12:00:00"
 * ```
 */
export function parseCalendar(text: string, zones: TimeZones = defaultTimeZones()): CalendarSpec {
  try {
    return read(text, zones);
  } catch (error) {
    const cron = fromCron(text);
    const meant = cron ?? fromWordAndTime(text);
    if (!UnitsError.is(error) || meant === undefined) throw error;
    const replacement = rewritten(meant, zones);
    if (replacement === undefined) throw error;
    const why =
      cron === undefined
        ? "This shorthand cannot be combined with other fields"
        : "This is cron syntax";
    const hint = `${why}; write ${replacement}.`;
    throw new UnitsError(error.code, error.message, { hint, replacement });
  }
}

/** Returns the normalised form, or a shorthand such as `daily` as it is. Undefined if invalid. */
function rewritten(text: string, zones: TimeZones): string | undefined {
  try {
    const spec = read(text, zones);
    return text in SHORTHANDS ? text : formatCalendar(spec, zones);
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}

function read(text: string, zones: TimeZones): CalendarSpec {
  const { expression, ...zone } = splitZone(text, zones);
  const known = SHORTHANDS[expression.toLowerCase()];
  const parts = known ?? new CalendarReader(expression).read();
  const spec = normalizeSpec({ ...ANY, ...zone, ...parts });
  if (!isPossible(spec)) throw invalid(text, "The date or time does not exist.");
  return spec;
}

const ANY: CalendarSpec = {
  year: undefined,
  month: undefined,
  day: undefined,
  endOfMonth: false,
  hour: undefined,
  minute: undefined,
  microsecond: undefined,
};

const at = (...values: number[]): CalendarField => values.map((start) => ({ start }));
const ON_THE_MINUTE = { microsecond: at(0) };
const ON_THE_HOUR = { ...ON_THE_MINUTE, minute: at(0) };
const AT_MIDNIGHT = { ...ON_THE_HOUR, hour: at(0) };
const ON_THE_FIRST = { ...AT_MIDNIGHT, day: at(1) };
const YEARLY = { ...ON_THE_FIRST, month: at(1) };
const HALF_YEARLY = { ...ON_THE_FIRST, month: at(1, 7) };

const SHORTHANDS: Readonly<Record<string, Partial<CalendarSpec> | undefined>> = {
  // No prototype, so that `constructor` is not found as a shorthand.
  __proto__: null as unknown as undefined,
  minutely: ON_THE_MINUTE,
  hourly: ON_THE_HOUR,
  daily: AT_MIDNIGHT,
  weekly: { ...AT_MIDNIGHT, weekdays: 1 },
  monthly: ON_THE_FIRST,
  quarterly: { ...ON_THE_FIRST, month: at(1, 4, 7, 10) },
  annually: YEARLY,
  yearly: YEARLY,
  // A misspelling that systemd still accepts.
  anually: YEARLY,
  biannually: HALF_YEARLY,
  "bi-annually": HALF_YEARLY,
  semiannually: HALF_YEARLY,
  "semi-annually": HALF_YEARLY,
};

/** Splits off a trailing UTC, local time abbreviation or tz database name. */
function splitZone(
  text: string,
  zones: TimeZones,
): { expression: string; zone?: string; isDst?: boolean } {
  const lower = text.toLowerCase();
  if (lower.endsWith(" utc")) return { expression: text.slice(0, -4), zone: "UTC" };
  for (const [index, name] of zones.local.abbreviations.entries()) {
    if (name !== "" && lower.endsWith(` ${name.toLowerCase()}`)) {
      return { expression: text.slice(0, -name.length - 1), isDst: index === 1 };
    }
  }
  const space = text.lastIndexOf(" ");
  const zone = text.slice(space + 1);
  if (space === -1 || zone === "" || zones.find(zone) === undefined) return { expression: text };
  return { expression: text.slice(0, space), zone };
}

class CalendarReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  read(): Partial<CalendarSpec> {
    if (this.#text === "") throw this.#invalid("It is empty.");
    const weekdays = this.#weekdays();
    if (this.#peek() === "@") return { weekdays, ...this.#timestamp() };
    const date = this.#date();
    const parts = { weekdays, ...date, ...this.#time() };
    if (this.#at < this.#text.length) throw this.#invalid("Unexpected text follows the time.");
    return parts;
  }

  #peek(): string {
    return this.#text[this.#at] ?? "";
  }

  #skipSpaces(): void {
    while (this.#peek() === " ") this.#at++;
  }

  /**
   * Reads `Mon..Wed,Sat`, or the legacy `Mon-Wed`, as a bit mask. Returns 0 if there are no days.
   */
  #weekdays(): number {
    let bits = 0;
    let rangeFrom: number | undefined;
    for (let first = true; ; first = false) {
      const day = this.#weekday();
      if (day === undefined) {
        if (first) return 0;
        throw this.#invalid("A weekday is missing.");
      }
      if (rangeFrom !== undefined && rangeFrom > day) throw this.#invalid("Weeks begin on Monday.");
      for (let one = rangeFrom ?? day; one <= day; one++) bits |= 1 << one;
      const next = this.#peek();
      if (next === "." || next === "-") {
        const length = next === "." ? 2 : 1;
        const dots = next === "-" || this.#text[this.#at + 1] === ".";
        if (rangeFrom !== undefined || !dots) throw this.#invalid("Ranges are written Mon..Fri.");
        rangeFrom = day;
        this.#at += length;
      } else if (next === ",") {
        rangeFrom = undefined;
        this.#at++;
      } else {
        rangeFrom = undefined;
      }
      if (this.#peek() !== "" && this.#peek() !== " ") continue;
      if (rangeFrom !== undefined) throw this.#invalid("The weekday range has no end.");
      this.#skipSpaces();
      return bits;
    }
  }

  #weekday(): number | undefined {
    const rest = this.#text.slice(this.#at, this.#at + 9).toLowerCase();
    const day = WEEKDAYS.findIndex((name) => rest.startsWith(name.toLowerCase()));
    if (day === -1) return undefined;
    const name = FULL_WEEKDAYS[day]!;
    this.#at += rest.startsWith(name) ? name.length : 3;
    if (!["", "-", ".", ",", " "].includes(this.#peek())) {
      throw this.#invalid("Write weekdays as Mon or Monday.");
    }
    return day;
  }

  /** `@1700000000`: one instant, seconds since 1970. */
  #timestamp(): Partial<CalendarSpec> {
    const match = /^@[ \t\n\v\f\r]*([+-]?)(\d+)/.exec(this.#text.slice(this.#at));
    if (match === null) throw this.#invalid("@ must be followed by seconds since 1970.");
    const [all, sign, digits] = match;
    const unsigned = BigInt(digits!);
    if (unsigned > UINT64_MAX) throw this.#outOfRange();
    // Wrap around, as C does.
    const seconds = BigInt.asIntN(64, sign === "-" ? -unsigned : unsigned);
    if (seconds > INSTANT_MAX || seconds < INSTANT_MIN) throw this.#outOfRange();
    this.#at += all.length;
    const date = new Date(Number(seconds) * 1000);
    if (this.#at < this.#text.length || seconds < 0n || Number.isNaN(date.getTime())) {
      throw this.#invalid("A timestamp must be the whole expression, between 1970 and 2199.");
    }
    return {
      zone: "UTC",
      year: at(date.getUTCFullYear()),
      month: at(date.getUTCMonth() + 1),
      day: at(date.getUTCDate()),
      hour: at(date.getUTCHours()),
      minute: at(date.getUTCMinutes()),
      microsecond: at(date.getUTCSeconds() * SECOND_MICROSECONDS),
    };
  }

  /** Reads `year-month-day` or `month-day`. Returns no fields if a time comes first. */
  #date(): Partial<CalendarSpec> {
    const begin = this.#at;
    if (this.#peek() === "") return {};
    const first = this.#field(false);
    if (this.#peek() === "" || this.#peek() === ":") {
      this.#at = begin;
      return {};
    }
    const early = this.#dateSeparator();
    const second = this.#field(false);
    if (this.#peek() === "" || this.#peek() === " ") {
      this.#skipSpaces();
      return { month: first, day: second, endOfMonth: early };
    }
    if (early) throw this.#invalid("Only the day can be counted from the end of the month.");
    const endOfMonth = this.#dateSeparator();
    const third = this.#field(false);
    if (this.#peek() !== "" && this.#peek() !== " ") throw this.#invalid("A date has three parts.");
    this.#skipSpaces();
    return { year: first, month: second, day: third, endOfMonth };
  }

  /** Reads `-` or `~`, and returns true for `~`. */
  #dateSeparator(): boolean {
    const char = this.#peek();
    if (char !== "-" && char !== "~") throw this.#invalid("Separate date fields with - or ~.");
    this.#at++;
    return char === "~";
  }

  #time(): Partial<CalendarSpec> {
    if (this.#peek() === "") return AT_MIDNIGHT;
    const hour = this.#field(false);
    this.#colon();
    const minute = this.#field(false);
    if (this.#peek() === "") return { ...ON_THE_MINUTE, hour, minute };
    this.#colon();
    return { hour, minute, microsecond: this.#field(true) };
  }

  #colon(): void {
    if (this.#peek() !== ":") throw this.#invalid("Separate time fields with colons.");
    this.#at++;
  }

  #field(seconds: boolean): CalendarField {
    if (this.#peek() === "*") {
      this.#at++;
      return seconds ? [{ start: 0, repeat: SECOND_MICROSECONDS }] : undefined;
    }
    const found: CalendarComponent[] = [];
    for (;;) {
      if (found.length >= COMPONENTS_MAX) throw this.#tooMany();
      found.push(this.#component(seconds));
      if (this.#peek() !== ",") return found;
      this.#at++;
    }
  }

  #component(seconds: boolean): CalendarComponent {
    const start = this.#number(seconds);
    let stop: number | undefined;
    let repeat = 0;
    if (this.#text.startsWith("..", this.#at)) {
      this.#at += 2;
      stop = this.#number(seconds);
      repeat = seconds ? SECOND_MICROSECONDS : 1;
    }
    if (this.#peek() === "/") {
      this.#at++;
      repeat = this.#number(seconds);
      if (repeat === 0) throw this.#outOfRange("A repetition must be at least 1.");
    } else {
      if (start > INT_MAX - repeat) throw this.#outOfRange();
      if (seconds && stop !== undefined && start + repeat > stop) {
        throw this.#invalid("A range of less than a second needs a repetition.");
      }
    }
    if (!["", " ", ",", "-", "~", ":"].includes(this.#peek())) {
      throw this.#invalid("Unexpected character after a number.");
    }
    return {
      start,
      ...(stop === undefined ? {} : { stop }),
      ...(repeat === 0 ? {} : { repeat }),
    };
  }

  /** Reads a number. With `seconds`, it may have decimals and is returned in microseconds. */
  #number(seconds: boolean): number {
    const digits = this.#digits();
    if (digits === "") {
      const isWord = /[a-z]/i.test(this.#peek());
      throw this.#invalid(
        isWord ? "Write it as Mon..Fri 9:00, *:0/15 or daily." : "A number is missing.",
      );
    }
    let value = BigInt(digits);
    if (value > UINT64_MAX) throw this.#outOfRange();
    if (seconds) {
      value *= BigInt(SECOND_MICROSECONDS);
      if (value > UINT64_MAX) throw this.#outOfRange();
      if (this.#peek() === "." && this.#text[this.#at + 1] !== ".") {
        this.#at++;
        const decimals = this.#digits();
        if (decimals === "") throw this.#invalid("Digits are missing after the decimal point.");
        // Round to six decimals.
        value += BigInt(Math.floor(Number(decimals.padEnd(7, "0").slice(0, 7)) / 10 + 0.5));
      }
    }
    if (value > BigInt(INT_MAX)) throw this.#outOfRange();
    return Number(value);
  }

  #digits(): string {
    const begin = this.#at;
    while (this.#peek() >= "0" && this.#peek() <= "9") this.#at++;
    return this.#text.slice(begin, this.#at);
  }

  #invalid(hint: string): UnitsError {
    return invalid(this.#text, hint);
  }

  #tooMany(): UnitsError {
    const message = `${JSON.stringify(this.#text)} lists too many values.`;
    const hint = `A field can have at most ${COMPONENTS_MAX} values.`;
    return new UnitsError("too-many-values", message, { hint });
  }

  #outOfRange(hint = "A number is too large."): UnitsError {
    return new UnitsError("out-of-range", `${JSON.stringify(this.#text)} is out of range.`, {
      hint,
    });
  }
}

const FULL_WEEKDAYS = [
  "monday",
  "tuesday",
  "wednesday",
  "thursday",
  "friday",
  "saturday",
  "sunday",
] as const;

function invalid(text: string, hint: string): UnitsError {
  const message = `${JSON.stringify(text)} is not a calendar expression.`;
  return new UnitsError("invalid-value", message, { hint });
}
