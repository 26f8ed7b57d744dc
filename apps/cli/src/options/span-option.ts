import { parseTimeSpan, parseTimestamp } from "@flotilla/units";
import { CliError } from "../errors.js";

/** Parses a time span such as `30s` to milliseconds. Throws a usage error if it is invalid. */
export function spanOption(option: string, text: string): number {
  try {
    return Math.round(parseTimeSpan(text));
  } catch (error) {
    throw new CliError(`${option}: "${text}" is not a time span such as 30s`, {
      exitCode: 2,
      cause: error,
    });
  }
}

/** Parses a systemd timestamp, or a time span before now, to milliseconds since the epoch. */
export function timeOption(option: string, text: string): number {
  try {
    return Math.floor(parseTimestamp(text) / 1_000);
  } catch {
    return Math.floor(Date.now() - spanOption(option, text));
  }
}
