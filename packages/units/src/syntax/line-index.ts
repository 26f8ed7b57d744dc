import type { Position, Span } from "../types.js";
import { CR, LF, NUL } from "./characters.js";

/**
 * Converts offsets to lines and columns. Line starts are computed on first use, so files without
 * diagnostics never pay for it.
 */
export class LineIndex {
  readonly text: string;
  #starts: number[] | undefined;

  constructor(text: string) {
    this.text = text;
  }

  position(offset: number): Position {
    this.#starts ??= lineStarts(this.text);
    const line = lastUpTo(this.#starts, offset);
    return { line: line + 1, column: offset - this.#starts[line]! + 1, offset };
  }

  span(start: number, end: number): Span {
    return { start: this.position(start), end: this.position(end) };
  }
}

/** Returns the index of the last number ≤ `limit` in an ascending list, or 0 if there is none. */
export function lastUpTo(numbers: readonly number[], limit: number): number {
  let low = 0;
  let high = numbers.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (numbers[middle]! <= limit) low = middle;
    else high = middle - 1;
  }
  return low;
}

/**
 * Returns the offset after the line ending at `offset`. systemd treats a run of *different*
 * terminators as one line ending (`\r\n`, `\n\r`, `\n\0`), and a NUL always ends the run.
 */
export function skipLineEnd(text: string, offset: number): number {
  let seen = 0;
  let at = offset;
  while (at < text.length) {
    const code = text.charCodeAt(at);
    const bit = code === LF ? 1 : code === CR ? 2 : code === NUL ? 4 : 0;
    if (bit === 0 || (seen & (bit | 4)) !== 0) break;
    seen |= bit;
    at++;
  }
  return at;
}

function lineStarts(text: string): number[] {
  const starts = [0];
  if (!/[\r\0]/.test(text)) {
    for (let at = text.indexOf("\n"); at !== -1; at = text.indexOf("\n", at + 1)) {
      starts.push(at + 1);
    }
    return starts;
  }
  for (let at = 0; at < text.length;) {
    const code = text.charCodeAt(at);
    if (code === LF || code === CR || code === NUL) {
      at = skipLineEnd(text, at);
      starts.push(at);
    } else {
      at++;
    }
  }
  return starts;
}
