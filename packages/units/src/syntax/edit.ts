import { UnitsError } from "../errors.js";
import { parseUnitFile } from "./parse.js";
import type { AssignmentNode, UnitFile } from "./tree.js";

/**
 * Sets `key` to one value in `section`. The last assignment is changed in place and the others are
 * removed. If there is none, one is appended to the section, which is created if needed. A
 * preceding empty assignment is kept, because in a drop-in it resets the key. All other text is
 * preserved.
 *
 * @throws UnitsError "invalid-edit" if the section, key or value cannot be written literally.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nRestart=no # never\n");
 * setAssignment(file, "Service", "Restart", "always").text; // "[Service]\nRestart=always\n"
 * ```
 */
export function setAssignment(
  file: UnitFile,
  section: string,
  key: string,
  value: string,
): UnitFile {
  checkEdit(section, key, value);
  const found = file.assignments.filter((one) => one.section === section && one.key === key);
  const kept = found.pop();
  if (kept === undefined) return addAssignment(file, section, key, value);
  const { valueStart, valueEnd } = kept;
  let text = file.text.slice(0, valueStart) + value + file.text.slice(valueEnd);
  const reset = found.findLast((one) => one.value === "");
  for (const one of found.reverse()) if (one !== reset) text = cut(text, one);
  return reparse(file, text);
}

/**
 * Adds an assignment after the key's last assignment in the section, or else after the section's
 * last assignment. A missing section is appended to the file.
 *
 * @throws UnitsError "invalid-edit" if the section, key or value cannot be written literally.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Unit]\nAfter=a.target\nWants=a.target\n");
 * const text = "[Unit]\nAfter=a.target\nAfter=b.target\nWants=a.target\n";
 * addAssignment(file, "Unit", "After", "b.target").text === text; // true
 * ```
 */
export function addAssignment(
  file: UnitFile,
  section: string,
  key: string,
  value: string,
): UnitFile {
  checkEdit(section, key, value);
  const line = `${key}=${value}`;
  const own = file.assignments.filter((one) => one.section === section);
  const before = own.findLast((one) => one.key === key) ?? own.at(-1);
  if (before !== undefined) return insert(file, before.end, line);
  const header = file.nodes.findLast((node) => node.kind === "section" && node.name === section);
  if (header !== undefined) return insert(file, header.end, line);
  const eol = lineEndOf(file.text);
  const gap = file.text.trim() === "" ? "" : eol;
  return insert(file, file.text.length, `${gap}[${section}]${eol}${line}`);
}

/**
 * Removes a key's assignments from a section, with their continuation lines. If `value` is given,
 * removes only exact matches. It is not an error if nothing matches.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nNice=1\nUser=web\n");
 * removeAssignment(file, "Service", "Nice").text; // "[Service]\nUser=web\n"
 * ```
 */
export function removeAssignment(
  file: UnitFile,
  section: string,
  key: string,
  value?: string,
): UnitFile {
  let { text } = file;
  for (const one of file.assignments.toReversed()) {
    if (one.section !== section || one.key !== key) continue;
    if (value === undefined || one.value === value) text = cut(text, one);
  }
  return text === file.text ? file : reparse(file, text);
}

/** Matches text that ends in a continuation, possibly followed by comment lines. */
export const ENDS_IN_CONTINUATION: RegExp =
  /(?<!\\)(?:\\\\)*\\(?:[\n\r\0]+[ \t]*[#;][^\n\r\0]*)*(?:(?:\n\r?|\r\n?)\0?|\0)?$/;

function insert(file: UnitFile, offset: number, lines: string): UnitFile {
  const eol = lineEndOf(file.text);
  const head = file.text.slice(0, offset);
  const open = head !== "" && !/[\n\r\0]$/.test(head);
  const gap = (open ? eol : "") + (ENDS_IN_CONTINUATION.test(head) ? eol : "");
  return reparse(file, `${head}${gap}${lines}${eol}${file.text.slice(offset)}`);
}

function cut(text: string, node: AssignmentNode): string {
  return text.slice(0, node.start) + text.slice(node.end);
}

function reparse(file: UnitFile, text: string): UnitFile {
  return parseUnitFile(text, { file: file.file });
}

/** The line end the file uses: that of its first line. */
function lineEndOf(text: string): string {
  return /\r\n|\n\r|\n|\r/.exec(text)?.[0] ?? "\n";
}

function checkEdit(section: string, key: string, value: string): void {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is refused
  if (section === "" || /[\x00-\x1f\x7f"'\\\]]/.test(section)) {
    throw new UnitsError("invalid-edit", `${JSON.stringify(section)} is not a valid section name.`);
  }
  if (!/^[^\s=#;[\0\\][^=\n\r\0\\]*$/.test(key) || key.trim() !== key) {
    throw new UnitsError("invalid-edit", `${JSON.stringify(key)} is not a valid key.`);
  }
  if (/[\n\r\0]/.test(value) || value.trim() !== value || /(?<!\\)(\\\\)*\\$/.test(value)) {
    const hint = "A value is one line, without white space around it and without a trailing \\.";
    throw new UnitsError("invalid-edit", `${JSON.stringify(value)} is not a valid value.`, {
      hint,
    });
  }
}
