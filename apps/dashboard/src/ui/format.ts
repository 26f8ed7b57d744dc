export type DateFormat = Pick<Intl.DateTimeFormat, "format">;

const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];
const clock = dateFormat({ timeStyle: "medium", hourCycle: "h23" });
const minute = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" } as const;
const day = { month: "short", day: "numeric" } as const;
const minutes = dateFormat(minute);
const days = dateFormat(day);
const daysAndMinutes = dateFormat({ ...day, ...minute });
const daysAndSeconds = dateFormat({ ...day, ...minute, second: "2-digit" });

/** Returns a format that is set up at its first use, because that would delay the first page. */
export function dateFormat(options: Intl.DateTimeFormatOptions): DateFormat {
  let known: Intl.DateTimeFormat | undefined;
  return {
    format(date) {
      known ??= new Intl.DateTimeFormat(undefined, options);
      return known.format(date);
    },
  };
}

export function bytes(count: number): string {
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, count)) / 10));
  const value = count / 1024 ** power;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${BYTE_UNITS[power]}`;
}

export function ago(timeMs: number, nowMs: number): string {
  const seconds = (nowMs - timeMs) / 1_000;
  if (seconds < 10) return "just now";
  if (seconds < 60) return `${Math.floor(seconds)} s ago`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3_600)} h ago`;
  const wholeDays = Math.floor(seconds / 86_400);
  return wholeDays < 730 ? `${wholeDays} days ago` : `${Math.floor(wholeDays / 365)} years ago`;
}

export function timeOfDay(timeMs: number): string {
  return clock.format(timeMs);
}

export function dateAndTime(timeMs: number): string {
  return daysAndMinutes.format(timeMs);
}

/** The date and time of a line in a log. */
export function logTime(timeMs: number): string {
  return daysAndSeconds.format(timeMs);
}

/** The label of a tick on a time axis whose ticks are `stepMs` apart. Midnight has its date. */
export function tickTime(timeMs: number, stepMs: number): string {
  if (stepMs < 60_000) return timeOfDay(timeMs);
  const date = new Date(timeMs);
  return (date.getHours() + date.getMinutes() === 0 ? days : minutes).format(date);
}

/** A span of time, rounded up: it often stands for a loss. */
export function duration(ms: number): string {
  if (ms < 60_000) return `${Math.max(1, Math.ceil(ms / 1_000))} s`;
  if (ms <= 7_200_000) return `${Math.ceil(ms / 60_000)} min`;
  if (ms <= 172_800_000) return `${Math.ceil(ms / 3_600_000)} h`;
  return `${Math.ceil(ms / 86_400_000)} days`;
}

/** Such as "1 unit" or "5,000 units". */
export function count(amount: number, noun: string): string {
  return `${amount.toLocaleString("en")} ${noun}${amount === 1 ? "" : "s"}`;
}

/** Names the author of a change. The API names an admin on the machine itself after the connection. */
export function authorText(author: string): string {
  return author === "the unix socket" ? "the local admin" : author;
}

export function shortDigest(digest: string): string {
  return digest.replace(/^\w+:/, "").slice(0, 12);
}
