import type { SectionTable } from "../keys/section-table.js";
import { UNIT_SECTIONS } from "../keys/sections.js";
import type { KeySpec } from "../keys/value-type.js";
import { QUADLET_KINDS } from "../quadlet/kinds.js";
import type { AssignmentNode, UnitFile } from "../syntax/tree.js";

/** Returns the table of valid keys for a unit or Quadlet file name. */
export function tableOf(name: string): SectionTable {
  return QUADLET_KINDS.get(name.slice(name.lastIndexOf(".") + 1))?.table ?? UNIT_SECTIONS;
}

/** The name of the section that an offset lies in; undefined above the first. */
export function sectionAt(file: UnitFile, offset: number): string | undefined {
  let found: string | undefined;
  for (const node of file.nodes) {
    if (node.start > offset) break;
    if (node.kind === "section" && node.end <= offset) found = node.name;
  }
  return found;
}

/** The assignment that an offset lies in, its end included. */
export function assignmentAt(file: UnitFile, offset: number): AssignmentNode | undefined {
  return file.assignments.find(
    ({ keyStart, keyEnd, valueEnd }) => keyStart <= offset && offset <= Math.max(valueEnd, keyEnd),
  );
}

export function specOf(name: string, { section, key }: AssignmentNode): KeySpec | undefined {
  return tableOf(name).key(section, key);
}

/** Returns the word at an offset, delimited by whitespace, quotes and `=`. */
export function wordAt(text: string, offset: number): { text: string; start: number; end: number } {
  let [start, end] = [offset, offset];
  while (start > 0 && !isGap(text[start - 1])) start--;
  while (end < text.length && !isGap(text[end])) end++;
  return { text: text.slice(start, end), start, end };
}

function isGap(char: string | undefined): boolean {
  return char === undefined || /[\s"'=]/.test(char);
}
