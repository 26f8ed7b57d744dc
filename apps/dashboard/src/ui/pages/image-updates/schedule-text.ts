/** Puts the cluster's setting for automatic updates into words. */

/** A calendar expression: weekdays, a date, a time and a time zone, each of which is optional. */
const CALENDAR =
  /^(?:([a-z,.]+) )?(?:\*-\*-(\*|\d+) )?([\d*/]+):([\d*/]+)(?::0?0)?(?: ([a-z]\S*))?$/i;
const UNUSUAL = "on a custom schedule";

/** Returns such as "off", or "every day at 03:00". */
export function settingInWords(setting: string | undefined): string {
  if (setting === undefined) return "off";
  const [, notify, calendar = ""] = /^(notify )?(.*)$/s.exec(setting) ?? [];
  return `${notify ? "only reported, " : ""}${calendarInWords(calendar)}`;
}

function calendarInWords(calendar: string): string {
  // Such as "daily" or "Sun".
  if (/^[a-z]+$/i.test(calendar)) return calendar;
  const match = CALENDAR.exec(calendar);
  if (match === null) return UNUSUAL;

  const [, weekdays, day = "*", hour = "", minute = "", zone] = match;
  if (weekdays !== undefined && day !== "*") return UNUSUAL;
  if (!/^\d+:\d+$/.test(`${hour}:${minute}`)) {
    return weekdays === undefined && day === "*" ? intervalInWords(hour, minute) : UNUSUAL;
  }

  const time = `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}${zone ? ` ${zone}` : ""}`;
  if (day !== "*") return `on day ${Number(day)} of each month at ${time}`;
  return `every ${weekdays?.replaceAll("..", " to ").replaceAll(",", ", ") ?? "day"} at ${time}`;
}

function intervalInWords(hour: string, minute: string): string {
  const isHourly = /^\d+$/.test(minute);
  if (!isHourly && hour !== "*") return UNUSUAL;
  const [field, unit] = isHourly ? [hour, "hour"] : [minute, "minute"];
  if (field === "*") return `every ${unit}`;
  const [, step] = /^0+\/(\d+)$/.exec(field) ?? [];
  return step === undefined ? UNUSUAL : `every ${step} ${unit}s`;
}
