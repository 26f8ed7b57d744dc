import type { JournalEntry } from "../types.js";

/** An entry before the journal adds its cursor and unit. */
export type NewEntry = Omit<JournalEntry, "cursor" | "unit">;

/** An entry as callers pass it. The journal adds the timestamp and the default priority. */
export type GivenEntry = Omit<NewEntry, "timestamp" | "priority"> &
  Partial<Pick<NewEntry, "priority">>;

/** syslog's "informational" priority, systemd's default for service output. */
export const INFORMATION = 6;

const SOURCES: readonly JournalEntry["source"][] = ["stdout", "stderr", "supervisor"];

/**
 * One line of a segment file is a JSON array, so that line feeds in it are escaped. This returns what
 * follows the cursor, which is known only when the line is written: see {@link withCursor}.
 */
export function encodeEntry(entry: NewEntry): string {
  const source = SOURCES.indexOf(entry.source);
  const { timestamp, pid, identifier, message, priority, fields } = entry;
  const parts: unknown[] = [timestamp, source, pid, identifier, message];
  if (priority !== INFORMATION || fields) parts.push(priority);
  if (fields) parts.push(fields);
  return JSON.stringify(parts).slice(1);
}

/** Completes the line of an encoded entry. */
export function withCursor(cursor: number, encoded: string): string {
  return `[${cursor},${encoded}\n`;
}

/** Undefined for a line that is not an entry: torn by a crash or damaged on disk. */
export function decodeEntry(unit: string, line: string): JournalEntry | undefined {
  let parts: unknown;
  try {
    parts = JSON.parse(line);
  } catch {
    return undefined;
  }
  if (!Array.isArray(parts)) return undefined;
  const [cursor, timestamp, source, pid, identifier, message, level = INFORMATION, fields] =
    parts as unknown[];
  const from = typeof source === "number" ? SOURCES[source] : undefined;
  if (typeof cursor !== "number" || typeof timestamp !== "number" || from === undefined) {
    return undefined;
  }
  if (typeof pid !== "number" || typeof identifier !== "string" || typeof message !== "string") {
    return undefined;
  }
  const priority = Number(level);
  const entry = { cursor, timestamp, unit, source: from, identifier, pid, priority, message };
  return fields ? { ...entry, fields: fields as Readonly<Record<string, string>> } : entry;
}
