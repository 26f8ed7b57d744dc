import type { Severity } from "../types.js";

/** A syntax problem in a line or a whole file. */
export interface Problem {
  readonly code: string;
  readonly severity: Severity;
  readonly message: string;
  readonly hint: string;
}

export const NO_SECTION: Problem = {
  code: "no-section",
  severity: "warning",
  message: "This line is outside any section and is ignored.",
  hint: "Put a header such as [Service] above it; begin comments with #.",
};
export const MISSING_KEY: Problem = {
  code: "missing-key",
  severity: "warning",
  message: `There is no key before "="; the line is ignored.`,
  hint: "Write Key=value.",
};
export const MISSING_EQUALS: Problem = {
  code: "missing-equals",
  severity: "warning",
  message: `There is no "=" on this line; it is ignored.`,
  hint: "Write Key=value; begin comments with #; end a line with \\ to continue it.",
};
/** The whitespace is invisible, so the author expects the line to continue. */
export const BROKEN_CONTINUATION: Problem = {
  code: "broken-continuation",
  severity: "warning",
  message: "Whitespace after the backslash prevents line continuation.",
  hint: "Remove the whitespace or the backslash.",
};
export const TOO_LONG: Problem = {
  code: "line-too-long",
  severity: "error",
  message: "This line is longer than 1 MiB: systemd refuses the whole file.",
  hint: "Move the data to a file.",
};
export const LONE_SURROGATE: Problem = {
  code: "invalid-utf8",
  severity: "error",
  message: "This character is not valid Unicode: systemd refuses the whole file.",
  hint: "Save it as UTF-8.",
};
export const NOT_UTF8: Problem = {
  code: "invalid-utf8",
  severity: "error",
  message: "The file is UTF-16: systemd refuses it.",
  hint: "Save it as UTF-8.",
};
export const REPLACED: Problem = {
  code: "invalid-utf8",
  severity: "warning",
  message: "U+FFFD: the file was probably not valid UTF-8, which systemd refuses.",
  hint: "Save it as UTF-8.",
};
