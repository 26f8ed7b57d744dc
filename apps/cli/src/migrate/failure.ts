import { errorText } from "../errors.js";

/** Returns an error's message, details and hint, to show as the details of another. */
export function failureLines(error: unknown): string[] {
  return errorText(error)
    .replace(/^flotilla: /, "")
    .split("\n");
}
