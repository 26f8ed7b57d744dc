import { ComposeError } from "../errors.js";

const NANOSECONDS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  μs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
  d: 86_400e9,
  w: 604_800e9,
};
const TERM = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h|d|w)/gy;

/**
 * Converts a Compose duration to milliseconds. Throws a {@link ComposeError} if it is malformed.
 *
 * @example
 * ```ts
 * parseDuration("1m30s"); // 90000
 * ```
 */
export function parseDuration(text: string): number {
  return nanosecondsOf(text) / 1e6;
}

/** Rewrites a duration as Go prints it: `90s` becomes `1m30s`, and `1h` becomes `1h0m0s`. */
export function normalizeDuration(text: string): string {
  const signed = nanosecondsOf(text);
  const sign = signed < 0 ? "-" : "";
  const total = Math.abs(signed);
  if (total === 0) return "0s";
  if (total < 1e3) return `${sign}${total}ns`;
  if (total < 1e6) return `${sign}${total / 1e3}µs`;
  if (total < 1e9) return `${sign}${total / 1e6}ms`;
  const hours = total >= 3600e9 ? `${Math.floor(total / 3600e9)}h` : "";
  const minutes = total >= 60e9 ? `${Math.floor(total / 60e9) % 60}m` : "";
  const seconds = ((total % 60e9) / 1e9).toFixed(9).replace(/\.?0+$/, "");
  return `${sign}${hours}${minutes}${seconds}s`;
}

function nanosecondsOf(text: string): number {
  const unsigned = text.replace(/^[-+]/, "");
  if (unsigned === "0") return 0;
  let total = 0;
  let length = 0;
  for (const [term, number, unit] of unsigned.matchAll(TERM)) {
    total += Math.round(Number(number) * NANOSECONDS[unit!]!);
    length += term.length;
  }
  if (length === 0 || length < unsigned.length || total >= 2 ** 63) {
    throw new ComposeError("invalid-value", `invalid duration ${JSON.stringify(text)}`, {
      hint: "write a number with a unit (us, ms, s, m or h), such as 30s or 1m30s",
    });
  }
  return text.startsWith("-") ? -total : total;
}
