import type { ValueType } from "../keys/value-type.js";
import { single } from "./podman-value.js";

const SIZES: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  k: 1024,
  m: 1024 ** 2,
  g: 1024 ** 3,
  t: 1024 ** 4,
  p: 1024 ** 5,
};

/** A size in bytes, written as a number with the suffix b, k, m or g. */
export const size: ValueType<number> = single("size", "512m", (text) => {
  const match = /^(\d+(?:\.\d+)?) ?([bkmgtp]?)(?:i?b)?$/i.exec(text);
  const unit = SIZES[match?.[2]?.toLowerCase() ?? "x"];
  return match === null || unit === undefined ? undefined : Math.floor(Number(match[1]) * unit);
});

const TIMES: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Parses a Go duration such as `1m30s` to milliseconds. */
function parseDuration(text: string): number | undefined {
  if (text === "0") return 0;
  if (!/^(\d+(\.\d*)?(ns|us|µs|μs|ms|s|m|h))+$/.test(text)) return undefined;
  let sum = 0;
  for (const [, count, unit] of text.matchAll(/([\d.]+)(\D+)/g)) {
    sum += Number(count) * (TIMES[unit!] ?? 0);
  }
  return sum;
}

export const duration: ValueType<number> = single("duration", "1m30s", parseDuration);

/** A duration between checks, or `disable` for no timer. */
export const interval: ValueType<number | "disable"> = single("interval", "30s", (text) =>
  text === "disable" ? text : parseDuration(text),
);

/** A whole number, not below `min`. */
export function count(min: number): ValueType<number> {
  return single("whole number", String(Math.max(3, min)), (text) => {
    const number = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
    return number >= min ? number : undefined;
  });
}
