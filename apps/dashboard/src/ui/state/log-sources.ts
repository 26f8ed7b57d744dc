import type { JournalLine } from "@flotilla/client";
import { isTemplate } from "./model.js";

/** A journal to read: that of a unit, or for a template those that its removed instances have left. */
export interface LogSource {
  readonly name: string;
  readonly removed?: true;
}

/** Returns the sources of these units and templates. */
export function logSources(names: readonly string[]): LogSource[] {
  return [...new Set(names)].map((name) => ({ name, ...(isTemplate(name) && { removed: true }) }));
}

/** Removes repeated lines. An instance that has moved shares its earlier journal with its template. */
export function distinctLines(lines: readonly JournalLine[]): JournalLine[] {
  const keyOf = ({ machine, unit, cursor, timestamp }: JournalLine): string =>
    `${machine} ${unit} ${cursor} ${timestamp}`;
  return [...new Map(lines.map((line) => [keyOf(line), line])).values()];
}
