import { fromCron, fromWordAndTime } from "../calendar/cron.js";
import { parseCalendar } from "../calendar/parse.js";
import { UnitsError } from "../errors.js";

/** When the tag of a Compose service's image is checked. */
export interface AutoUpdate {
  /** A calendar expression. */
  readonly calendar: string;
  /** A new image is only reported, and not deployed. */
  readonly notify: boolean;
}

/**
 * Interprets `AutoUpdate=` in [X-Compose]: a calendar time or five cron fields, `notify`, or both.
 *
 * @example
 * ```ts
 * readAutoUpdate("Sun 03:00"); // { calendar: "Sun 03:00", notify: false }
 * readAutoUpdate("notify"); // { calendar: "daily", notify: true }
 * ```
 */
export function readAutoUpdate(
  value: string,
): AutoUpdate | { readonly message: string; readonly hint: string } {
  const text = value.trim().replace(/\s+/g, " ");
  const notify = /^notify( |$)/i.test(text);
  const schedule = notify ? text.slice("notify ".length) || "daily" : text;
  const calendar = fromCron(schedule) ?? fromWordAndTime(schedule) ?? schedule;
  try {
    parseCalendar(calendar);
    return { calendar, notify };
  } catch (error) {
    if (!UnitsError.is(error)) throw error;
    const hint = 'write a calendar time, such as "Sun 03:00", five cron fields, or notify';
    return { message: `${JSON.stringify(value)} is not a valid schedule`, hint };
  }
}
