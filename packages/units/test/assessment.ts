import { loadUnit, parseUnitFile } from "../src/index.js";
import type { Verdict } from "./systemd.js";

/** A unit's diagnostics, in a form that is comparable between this package and systemd. */
export interface Assessment {
  readonly lines: readonly number[];
  readonly refused: boolean;
}

/** Whole-unit checks, for which systemd reports no line. */
const WHOLE: ReadonlySet<string> = new Set([
  ...["missing-exec-start", "multiple-exec-start", "oneshot-restart", "oneshot-exit-type"],
  ...["missing-bus-name", "pam-kill-mode", "no-effect", "missing-trigger", "missing-listen"],
  ...["bad-accept", "bad-symlinks", "missing-what", "wrong-name"],
]);

/** Warnings that this package gives and systemd does not. */
const OURS: ReadonlySet<string> = new Set([
  ...["inline-comment", "broken-continuation", "swallowed-line", "shell-syntax", "stray-comma"],
  "lookalike-character",
  "literal-pattern",
  "missing-instance",
]);

export function ourAssessment(name: string, text: string): Assessment {
  const { unit, diagnostics } = loadUnit(name, parseUnitFile(text));
  // Informational notes do not count.
  const reported = diagnostics.filter(
    ({ severity, code }) => severity !== "info" && !OURS.has(code),
  );
  const lines = reported.filter((one) => !WHOLE.has(one.code)).map((one) => one.span.start.line);
  return { lines: [...new Set(lines)].sort((a, b) => a - b), refused: unit === undefined };
}

export function theirAssessment({ lines, refused }: Verdict): Assessment {
  return { lines: [...lines].sort((a, b) => a - b), refused };
}
