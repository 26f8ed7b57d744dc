import type { JournalEntry } from "../types.js";

/** The fields that consecutive lines of one stream share. */
export type Origin = Omit<JournalEntry, "cursor" | "unit" | "message">;

/** An origin as callers pass it. The journal adds the timestamp and the default priority. */
export type GivenOrigin = Omit<Origin, "timestamp" | "priority"> &
  Partial<Pick<Origin, "priority">>;

/** An entry as callers pass it. */
export type GivenEntry = GivenOrigin & Pick<JournalEntry, "message">;

/** syslog's "informational" priority, systemd's default for service output. */
export const INFORMATION = 6;
/** syslog's "warning" priority. */
export const WARNING = 4;

const SOURCES: readonly JournalEntry["source"][] = ["stdout", "stderr", "supervisor"];

/**
 * One line of a segment file is a JSON array, so that line feeds in it are escaped. This returns what
 * follows each cursor, which is known only when the line is written: see {@link withCursor}.
 */
export function encodeEntries(origin: Origin, messages: readonly string[]): string[] {
  const { timestamp, source, pid, identifier, priority, fields } = origin;
  const head = `${timestamp},${SOURCES.indexOf(source)},${pid},${JSON.stringify(identifier)},`;
  const level = priority !== INFORMATION || fields ? `,${priority}` : "";
  const tail = `${level}${fields ? `,${JSON.stringify(fields)}` : ""}]\n`;
  return messages.map((message) => head + JSON.stringify(message) + tail);
}

/** Completes the line of an encoded entry. */
export function withCursor(cursor: number, encoded: string): string {
  return `[${cursor},${encoded}`;
}

/** Decodes lines that are joined by line feeds, and leaves out those that are not entries. */
export function decodeEntries(unit: string, text: string): JournalEntry[] {
  const rows = (parsed(`[${text.replaceAll("\n", ",")}]`) ??
    text.split("\n").map(parsed)) as unknown[];
  return rows.map((row) => entryOf(unit, row)).filter((entry) => entry !== undefined);
}

/** Undefined for a line that is not an entry: torn by a crash or damaged on disk. */
export function decodeEntry(unit: string, line: string): JournalEntry | undefined {
  return entryOf(unit, parsed(line));
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function entryOf(unit: string, row: unknown): JournalEntry | undefined {
  if (!Array.isArray(row)) return undefined;
  const [cursor, timestamp, source, pid, identifier, message, level = INFORMATION, fields] =
    row as unknown[];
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
