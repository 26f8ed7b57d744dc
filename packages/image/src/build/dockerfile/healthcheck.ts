import type { Healthcheck } from "../../oci/types.js";
import { quote, syntaxError } from "./errors.js";
import type { Flags } from "./flags.js";
import { firstWord, parseJsonArray } from "./words.js";

const NANOSECONDS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};
const DURATION_FIELDS = {
  interval: "Interval",
  timeout: "Timeout",
  "start-period": "StartPeriod",
  "start-interval": "StartInterval",
} as const;

/** Parses Go's duration syntax into nanoseconds. */
function parseDuration(flag: string, text: string): number {
  let total = 0;
  const rest = text.replace(/(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy, (_, count, unit) => {
    total += Number(count) * NANOSECONDS[unit]!;
    return "";
  });
  const isValid = text === "0" || (text !== "" && rest === "");
  if (isValid && (total === 0 || total >= 1e6) && total < 2 ** 63) return Math.round(total);
  throw syntaxError(
    `invalid duration ${quote(text)} for --${flag}`,
    "write at least 1ms, with a unit, such as 30s or 1m30s",
  );
}

/** Parses the flags and arguments of HEALTHCHECK. */
export function parseHealthcheck(flags: Flags, text: string): Healthcheck {
  const [type, command] = firstWord(text);
  if (type.toUpperCase() === "NONE" && command === "") return { Test: ["NONE"] };
  const argv = parseJsonArray(command);
  if (type.toUpperCase() !== "CMD" || command === "" || argv?.length === 0) {
    throw syntaxError("HEALTHCHECK needs NONE, or CMD and a command");
  }
  let check: Healthcheck = { Test: argv ? ["CMD", ...argv] : ["CMD-SHELL", command] };
  for (const [flag, field] of Object.entries(DURATION_FIELDS)) {
    const value = flags.get(flag)?.[0];
    if (value !== undefined) check = { ...check, [field]: parseDuration(flag, value) };
  }
  const retries = flags.get("retries")?.[0];
  if (retries === undefined) return check;
  if (!/^\d{1,9}$/.test(retries))
    throw syntaxError(`invalid count ${quote(retries)} for --retries`);
  return { ...check, Retries: Number(retries) };
}
