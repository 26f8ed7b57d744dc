import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { formatCalendar } from "../calendar/format.js";
import { nextElapse, TIMESTAMP_MAX } from "../calendar/next.js";
import { parseCalendar } from "../calendar/parse.js";
import type { CalendarSpec } from "../calendar/spec.js";
import { defaultTimeZones, type TimeZone, type TimeZones, UTC } from "../calendar/time-zone.js";
import { formatRelative, formatTimestamp, parseTimestamp } from "../calendar/timestamp.js";
import { UnitsError } from "../errors.js";
import { ANALYZE_CALENDAR_OPTIONS } from "../known-options.js";
import { readMicroseconds } from "../values/time-span.js";
import { alignedRows, attempt, errnoMessage, type Outcome } from "./outcome.js";

/** The options of `systemd-analyze calendar`. */
export interface AnalyzeCalendarOptions {
  /** Number of elapse times to print. Default 1. */
  readonly iterations?: number;
  /** The time to search from, in microseconds since the epoch. Default: now. */
  readonly baseTime?: number;
  /** The reference time for "From now". Default: now. */
  readonly now?: number;
  readonly zones?: TimeZones;
}

/**
 * Returns the output of `systemd-analyze calendar`: each expression's normalised form and next
 * elapse.
 *
 * @example
 * ```ts
 * analyzeCalendar(["Mon..Fri 9:00"], { iterations: 3 }).stdout;
 * ```
 */
export function analyzeCalendar(
  expressions: readonly string[],
  options: AnalyzeCalendarOptions = {},
): Outcome {
  warnOfUnknownOptions("analyzeCalendar", options, ANALYZE_CALENDAR_OPTIONS);
  const now = options.now ?? Date.now() * 1000;
  const { zones = defaultTimeZones(), iterations = 1, baseTime = now } = options;
  const all = expressions.map((text) => analyzeOne(text, { zones, iterations, baseTime, now }));
  return {
    stdout: all.map((one) => one.stdout).join("\n"),
    stderr: all.map((one) => one.stderr).join(""),
    exitCode: all.some((one) => one.exitCode === 1) ? 1 : 0,
  };
}

function analyzeOne(text: string, options: Required<AnalyzeCalendarOptions>): Outcome {
  const { zones, now } = options;
  let spec: CalendarSpec;
  try {
    spec = parseCalendar(text, zones);
  } catch (error) {
    const failure = `Failed to parse calendar specification '${text}': ${errnoMessage(error)}\n`;
    const hints = [timestampHint(text, now, zones), timeSpanHint(text)];
    return { stdout: "", stderr: failure + hints.join(""), exitCode: 1 };
  }
  const normalized = formatCalendar(spec, zones);
  const rows: [string, string][] = text === normalized ? [] : [["Original form:", text]];
  rows.push(["Normalized form:", normalized]);
  try {
    rows.push(...elapseRows(spec, options));
  } catch (error) {
    // systemd evaluates an expression that names a zone in a child process, whose warnings are
    // lost.
    const warns = UnitsError.is(error) && error.code === "endless" && spec.zone === undefined;
    const warning = warns ? `Infinite loop in calendar calculation: ${normalized}\n` : "";
    const failure = `Failed to determine next elapse for '${text}': ${errnoMessage(error)}\n`;
    return { stdout: "", stderr: warning + failure, exitCode: 1 };
  }
  return { stdout: alignedRows(rows), stderr: "", exitCode: 0 };
}

function elapseRows(
  spec: CalendarSpec,
  { zones, iterations, baseTime, now }: Required<AnalyzeCalendarOptions>,
): [string, string][] {
  const rows: [string, string][] = [];
  let at = baseTime;
  for (let iteration = 1; iteration <= iterations; iteration++) {
    const next = nextElapse(spec, at, zones);
    if (next === undefined) {
      if (iteration === 1) rows.push(["Next elapse:", "never"]);
      break;
    }
    const name = iteration === 1 ? "Next elapse:" : `Iter. #${iteration}:`;
    rows.push([name, formatTimestamp(next, zones.local)]);
    if (!isAsUtc(zones.local, next)) rows.push(["(in UTC):", formatTimestamp(next, UTC)]);
    rows.push(["From now:", formatRelative(next, now)]);
    at = next;
  }
  return rows;
}

/**
 * True if the zone has no daylight saving time and a zero offset, both then and in the far future.
 */
function isAsUtc(zone: TimeZone, microseconds: number): boolean {
  const [standard, daylight] = zone.abbreviations;
  const hasOffset = (at: number): boolean => zone.at(Math.floor(at / 1e6)).offset !== 0;
  return standard === daylight && ![microseconds, TIMESTAMP_MAX].some(hasOffset);
}

/** Returns systemd-analyze's hint if `text` is a calendar expression given to another command. */
export function calendarHint(text: string, zones: TimeZones): string {
  return attempt(() => parseCalendar(text, zones)) === undefined
    ? ""
    : `Hint: this expression is a valid calendar specification. Use 'systemd-analyze calendar "${text}"' instead?\n`;
}

export function timestampHint(text: string, now: number, zones: TimeZones): string {
  return attempt(() => parseTimestamp(text, { now, zones })) === undefined
    ? ""
    : `Hint: this expression is a valid timestamp. Use 'systemd-analyze timestamp "${text}"' instead?\n`;
}

function timeSpanHint(text: string): string {
  return typeof readMicroseconds(text) === "string"
    ? ""
    : `Hint: this expression is a valid timespan. Use 'systemd-analyze timespan "${text}"' instead?\n`;
}
