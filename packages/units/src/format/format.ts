import { skipLineEnd } from "../syntax/line-index.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { AssignmentNode, SyntaxNode, UnitFile } from "../syntax/tree.js";

/**
 * Formats a unit file: `Key=value` without surrounding spaces, one blank line before each section,
 * no repeated, leading or trailing blank lines, `\n` line endings and no trailing whitespace.
 * Comments, continuation lines, order and values are preserved, and formatting is idempotent. If
 * malformed lines make that impossible, the text is returned unchanged.
 *
 * @example
 * ```ts
 * formatUnitFile(parseUnitFile("[Unit]\n\n\nAfter = a.service\n[Service]\n"));
 * // "[Unit]\n\nAfter=a.service\n\n[Service]\n"
 * ```
 */
export function formatUnitFile(file: UnitFile): string {
  const text = formatNodes(file);
  // Formatting can change the meaning of pathological lines, so verify the result.
  const again = parseUnitFile(text);
  return sameMeaning(again, file) && formatNodes(again) === text ? text : file.text;
}

function sameMeaning(one: UnitFile, other: UnitFile): boolean {
  const { assignments, sections, diagnostics } = one;
  return (
    assignments.length === other.assignments.length &&
    sections.length === other.sections.length &&
    diagnostics.length === other.diagnostics.length &&
    diagnostics.every(({ code }, index) => code === other.diagnostics[index]!.code) &&
    sections.every(({ name }, index) => name === other.sections[index]!.name) &&
    assignments.every(({ section, key, value }, index) => {
      const own = other.assignments[index]!;
      return section === own.section && key === own.key && value === own.value;
    })
  );
}

function formatNodes(file: UnitFile): string {
  const blocks = file.nodes.map((node) => ({ node, text: formatNode(file, node) }));
  const lines: string[] = [];
  for (const [index, { node, text }] of blocks.entries()) {
    if (text === "") {
      if (lines.length > 0 && lines.at(-1) !== "") lines.push("");
      continue;
    }
    if (node.kind === "section") openSection(lines);
    lines.push(text);
    if (index === blocks.length - 1) break;
  }
  while (lines.at(-1) === "") lines.pop();
  return lines.length === 0 ? "" : `${lines.join("\n")}\n`;
}

/** Inserts a blank line before a section header and any comments directly above it. */
function openSection(lines: string[]): void {
  let at = lines.length;
  while (at > 0 && isComment(lines[at - 1]!)) at--;
  if (at > 0 && lines[at - 1] !== "") lines.splice(at, 0, "");
}

function isComment(line: string): boolean {
  return line.startsWith("#") || line.startsWith(";");
}

function formatNode(file: UnitFile, node: SyntaxNode): string {
  // A byte order mark affects how systemd reads its line, so do not reformat that line.
  if (node.start === 0 && file.text.startsWith("\ufeff")) return tidy(file.text.slice(0, node.end));
  switch (node.kind) {
    case "blank":
      return "";
    case "section":
      return `[${node.name}]`;
    case "assignment":
      return formatAssignment(file, node);
    default:
      return tidy(file.text.slice(node.start, node.end));
  }
}

function formatAssignment(file: UnitFile, node: AssignmentNode): string {
  const { key, keyStart, keyEnd, valueStart, valueEnd, end } = node;
  const plain = file.text.slice(keyStart, keyEnd) === key;
  // Do not reformat a line that is continued within the key or before the value.
  const between = file.text.slice(keyEnd, valueStart);
  if (!plain || /[\n\r\0]/.test(between)) return tidy(file.text.slice(node.start, end));
  const behind = file.text.slice(valueEnd, end);
  const line = tidy(`${key}=${file.text.slice(valueStart, valueEnd)}`, behind);
  // Drop an empty trailing continuation, but keep its comments.
  const comments = behind
    .split(/[\n\r\0]+/)
    .map((one) => tidy(one))
    .filter(isComment);
  return [line, ...comments].join("\n");
}

/**
 * Trims whitespace and normalises line endings to `\n`. If whitespace kept a final backslash from
 * continuing the line, one space is preserved.
 */
function tidy(text: string, behind = ""): string {
  const lines = text.replace(/[\n\r\0]+/g, (ends) => "\n".repeat(lineEnds(ends)));
  const end = lines.length - /[ \t\n]*$/.exec(lines)![0].length;
  const trimmed = lines.slice(0, end).replace(/^[ \t\n]+/, "");
  const slashes = /\\*$/.exec(trimmed)![0].length;
  if (slashes % 2 === 0) return trimmed;
  // Drop a backslash that continues into nothing, unless whitespace after it makes it literal.
  return /^[ \t]/.test(lines.slice(end) + behind) ? `${trimmed} ` : tidy(trimmed.slice(0, -1));
}

/** Counts the line endings in a run of terminator characters, as systemd does. */
function lineEnds(run: string): number {
  let count = 0;
  for (let at = 0; at < run.length; at = skipLineEnd(run, at)) count++;
  return count;
}
