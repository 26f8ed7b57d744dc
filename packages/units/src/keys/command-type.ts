import type { ExecCommand } from "../types.js";
import { parseExecLine } from "../values/exec.js";
import { findShellSyntax } from "../values/shell-syntax.js";
import { isPlainCommand } from "./plain.js";
import type { ValueType } from "./value-type.js";

/** Command lines. All problems in a value are reported. */
export const exec: ValueType<readonly ExecCommand[]> = {
  name: "command line",
  empty: "reset",
  list: true,
  isPlain: isPlainCommand,
  read: (value, context) => {
    let isExpanded = true;
    const line = parseExecLine(value, (piece, index, fatal) => {
      const severity = fatal ? "error" : "warning";
      const expanded = context.expand(piece, { index, length: piece.length, severity });
      isExpanded &&= expanded !== undefined;
      return expanded;
    });
    for (const { fatal, ...problem } of line.problems) {
      context.report({ ...problem, severity: fatal ? "error" : "warning" });
    }
    // Skip this check if an unknown specifier was already reported.
    const shell = isExpanded ? findShellSyntax(value) : undefined;
    if (shell !== undefined) context.report({ code: "shell-syntax", ...shell });
    return line.commands;
  },
};
