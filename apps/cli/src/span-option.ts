import { parseTimeSpan } from "@flotilla/units";
import { CliError } from "./errors.js";

/** The milliseconds that an option like `30s` gives; a command line that is wrong otherwise. */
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
