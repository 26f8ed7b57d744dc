import { WEEKDAYS } from "./format.js";

const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const DAYS = WEEKDAYS.map((day) => day.toLowerCase());

const CRON_MACROS: ReadonlyMap<string, string> = new Map([
  ["@hourly", "hourly"],
  ["@daily", "daily"],
  ["@midnight", "daily"],
  ["@weekly", "Sun *-*-* 00:00:00"],
  ["@monthly", "monthly"],
  ["@yearly", "yearly"],
  ["@annually", "yearly"],
]);

/**
 * Translates the time of a crontab(5) line to a calendar expression, without validating it. Returns
 * undefined for other text, and for a line with both a day of the month and a day of the week.
 *
 * @example
 * ```ts
 * fromCron("0 5 * * 1-5"); // "Mon..Fri *-*-* 5:0"
 * ```
 */
export function fromCron(text: string): string | undefined {
  const fields = text.toLowerCase().trim().split(/\s+/);
  const [minute = "", hour = "", day = "", month = "", weekday = ""] = fields;
  if (fields.length === 1) return CRON_MACROS.get(minute);
  if (fields.length !== 5 || fields.some((field) => !/^[\da-z*,/-]+$/.test(field)))
    return undefined;
  if (day !== "*" && weekday !== "*") return undefined;
  const days = weekday === "*" ? "" : `${weekdays(weekday)} `;
  const named = month.replace(/[a-z]+/g, (name) => String(MONTHS.indexOf(name) + 1));
  const date = `*-${field(named, 1)}-${field(day, 1)}`;
  return `${days}${date} ${field(hour, 0)}:${field(minute, 0)}`;
}

/** Translates cron's steps and ranges. `first` is where a step starts: 1 for days and months. */
function field(text: string, first: number): string {
  return text.replaceAll("*/", `${first}/`).replaceAll("-", "..");
}

/** Translates cron's weekdays, where both 0 and 7 mean Sunday. */
function weekdays(text: string): string {
  const numbered = text.replace(/[a-z]+/g, (name) => String(DAYS.indexOf(name) + 1 || name));
  return numbered
    .replace(/[07]-(?=[1-6])|0-(?=7)/, "7,1-")
    .replaceAll("-", "..")
    .replace(/[0-7]/g, (digit) => WEEKDAYS[(Number(digit) + 6) % 7]!);
}

/** The date part of each shorthand. */
const DAYS_OF: ReadonlyMap<string, string> = new Map([
  ["daily", "*-*-*"],
  ["weekly", "Mon *-*-*"],
  ["monthly", "*-*-01"],
  ["yearly", "*-01-01"],
]);

/**
 * Translates `daily 5:00` or `weekly at 5:00`. systemd's shorthands take no time and mean midnight.
 */
export function fromWordAndTime(text: string): string | undefined {
  const [, word = "", time] = /^(\w+) +(?:at +)?(\d[\d:]*)$/.exec(text.toLowerCase()) ?? [];
  const days = DAYS_OF.get(word);
  return days === undefined ? undefined : `${days} ${time}`;
}
