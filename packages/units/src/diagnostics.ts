import type { Diagnostic } from "./types.js";

/**
 * Formats a diagnostic for a terminal: `web.service:3:5: error: … [bad-value]`, followed by the
 * marked source line if `source` is given, and the hint.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nExecStart=/bin/a\nNice=high\n", { file: "a.service" });
 * const [one] = checkUnit("a.service", file);
 * formatDiagnostic(one).startsWith("a.service:3:6: warning: "); // true
 * ```
 */
export function formatDiagnostic(diagnostic: Diagnostic, source?: string): string {
  const { file, severity, message, code, span, hint } = diagnostic;
  const place = `${file === "" ? "<unit>" : file}:${span.start.line}:${span.start.column}`;
  const lines = [`${place}: ${severity}: ${message} [${code}]`];
  if (source !== undefined) lines.push(...excerpt(diagnostic, source));
  if (hint !== undefined) lines.push(`  hint: ${hint}`);
  return lines.map(visible).join("\n");
}

/** Replaces control characters with visible symbols, so that a terminal does not interpret them. */
function visible(line: string): string {
  return line.replace(/(?!\t)\p{Cc}/gu, (char) => {
    const code = char.charCodeAt(0);
    return code < 32 ? String.fromCharCode(CONTROL_PICTURES + code) : "\ufffd";
  });
}

/** U+2400, SYMBOL FOR NULL. */
const CONTROL_PICTURES = 0x2400;

/** Maximum excerpt length. A long line shows its start, or the text around a later position. */
const EXCERPT_MAX = 160;

function excerpt({ span }: Diagnostic, source: string): string[] {
  const { start, end } = span;
  const before = start.column - 1;
  const skipped = before < EXCERPT_MAX ? 0 : before - EXCERPT_MAX / 2;
  const from = start.offset - before + skipped;
  const line = /^[^\n\r\0]*/.exec(source.slice(from, from + EXCERPT_MAX))?.[0] ?? "";
  const shown = skipped === 0 ? line : `…${line.slice(1)}`;
  const at = before - skipped;
  if (shown.trim() === "" || at > shown.length) return [];
  const length = end.line === start.line ? end.column - start.column : Number.POSITIVE_INFINITY;
  const marks = Math.max(1, Math.min(length, shown.length - at));
  // Keep tabs in the indentation, so that the marks line up at any tab width.
  const indent = shown.slice(0, at).replace(/[^\t]/g, " ");
  return [`  ${shown}`, `  ${indent}${"^".repeat(marks)}`];
}

/** Orders by place in the file. */
export function byPosition(a: Diagnostic, b: Diagnostic): number {
  return a.span.start.offset - b.span.start.offset;
}
