/** A calendar expression that has no date: its weekdays, hour, minute and time zone. */
const EXPRESSION =
  /^(?:([a-z,.]+) )?(?:\*-\*-\* )?([\d*/]+):([\d*/]+)(?::0?0)?(?: ([a-z][\w/+-]*))?$/i;

/** Puts a calendar expression into words, such as "daily at 03:00". */
export function scheduleText(expression: string): string {
  if (/^[a-z]+$/.test(expression)) return expression;
  const [, weekdays, hour = "", minute = "", zone] = EXPRESSION.exec(expression) ?? [];
  const days = weekdays && `on ${weekdays.replaceAll("..", " to ").replaceAll(",", ", ")}`;

  if (/^\d+$/.test(hour) && /^\d+$/.test(minute)) {
    const time = `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}`;
    return [days ?? "daily", "at", time, zone].filter(Boolean).join(" ");
  }
  const interval = intervalOf(hour, minute);
  return interval ? [interval, days].filter(Boolean).join(" ") : "on a custom schedule";
}

function intervalOf(hour: string, minute: string): string | undefined {
  const stepOf = (field: string): string | undefined => /^(?:\*|0?0)\/(\d+)$/.exec(field)?.[1];
  const isFixedMinute = /^\d+$/.test(minute);
  if (hour !== "*") return isFixedMinute && stepOf(hour) ? `every ${stepOf(hour)} h` : undefined;
  if (minute === "*") return "every minute";
  if (isFixedMinute) return "hourly";
  return stepOf(minute) && `every ${stepOf(minute)} min`;
}
