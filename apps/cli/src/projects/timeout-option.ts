import { numberOption } from "../options/number-option.js";

/** Parses `--timeout` to milliseconds. */
export function timeoutOption(text: string | undefined): number | undefined {
  // A timer holds at most 24 days.
  return text === undefined ? undefined : Math.min(numberOption("--timeout", text), 2e6) * 1_000;
}

/** Returns a request's field for `--timeout`. */
export function stopTimeoutOf(text: string | undefined): { readonly stopTimeoutMs?: number } {
  const stopTimeoutMs = timeoutOption(text);
  return stopTimeoutMs === undefined ? {} : { stopTimeoutMs };
}
