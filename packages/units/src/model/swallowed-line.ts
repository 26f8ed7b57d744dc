import type { SectionTable } from "../keys/section-table.js";
import type { AssignmentNode } from "../syntax/tree.js";

/** A line that looks like a key or header, but that a backslash joined to the previous value. */
export interface SwallowedLine {
  /** The file offset of its key or header. */
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Matches a key or header at the start of a line. */
const LINE = /[\n\r\0][ \t]*(?:([A-Za-z]+)[ \t]*=|\[([A-Za-z-]+)\]\s)/g;

/** Finds the first swallowed line that is a known section header or a key of the same section. */
export function findSwallowedLine(
  { section, start, end }: AssignmentNode,
  file: string,
  table: SectionTable,
): SwallowedLine | undefined {
  const text = file.slice(start, end);
  // The common case. A search is cheaper than iterating over matches.
  if (text.search(LINE) === -1) return undefined;
  const keys = table.rows(section)?.keys;
  for (const found of text.matchAll(LINE)) {
    const [whole, key = "", header = ""] = found;
    if (keys?.has(key) !== true && table.rows(header) === undefined) continue;
    const from = start + found.index + whole.search(/[A-Za-z[]/);
    const own = key === "" ? `[${header}]` : key;
    return { start: from, end: from + own.length, text: key === "" ? own : `${key}=` };
  }
  return undefined;
}
