import type { JournalEvent, JournalLine } from "@flotilla/client";
import { failedRun } from "@flotilla/client/internal/status";
import { isOneOf, withoutColours } from "@flotilla/internal";

/** The lines that a log view keeps. */
export const LINES_MAX = 500;
/** The lines that one request asks for. A unit that writes more between two requests leaves a gap. */
export const BATCH_LINES = 500;
const MESSAGE_CHARACTERS_MAX = 2_000;
/** The characters that a shortened line keeps before a match. */
const CONTEXT_CHARACTERS = 200;
/** How far the clocks of two machines may differ without losing lines. */
const CLOCK_SKEW_MS = 5_000;
/** The lines that explain a failure. */
const FAILURE_LINES = 8;

export interface LogLine extends JournalLine {
  readonly id: number;
  /** Lines before this one were not fetched. */
  readonly afterGap: boolean;
}

export interface LogBuffer {
  readonly lines: readonly LogLine[];
  /** The newest line by unit and machine. */
  readonly newest: ReadonlyMap<string, ReadonlyMap<string, JournalLine>>;
  readonly nextId: number;
}

export const EMPTY_LOG: LogBuffer = { lines: [], newest: new Map(), nextId: 0 };

/** The time from which to ask for a unit's lines, or undefined for the first request. */
export function resumeTime(buffer: LogBuffer, unit: string): number | undefined {
  const times = [...(buffer.newest.get(unit)?.values() ?? [])].map(({ timestamp }) => timestamp);
  return times.length === 0
    ? undefined
    : Math.max(0, Math.floor(Math.max(...times)) - CLOCK_SKEW_MS);
}

/** Returns a line in the words that its reader knows, or undefined to leave it out. */
export type Reword = (line: JournalLine) => JournalLine | undefined;

/** Adds the lines that are new, and drops the oldest beyond {@link LINES_MAX}. */
export function appendLines(
  buffer: LogBuffer,
  unit: string,
  batch: readonly JournalLine[],
  reword: Reword = (line) => line,
): LogBuffer {
  const known = buffer.newest.get(unit);
  const fresh = batch.filter(({ machine, cursor, timestamp }) => {
    const last = known?.get(machine);
    // A machine that lost its journal starts its cursors again.
    return last === undefined || cursor > last.cursor || timestamp > last.timestamp;
  });
  if (fresh.length === 0) return buffer;
  const hasGap = known !== undefined && fresh.length >= BATCH_LINES;
  const reworded = fresh.flatMap((line) => reword(line) ?? []);
  const added = reworded.map((line, i) => ({
    ...shownLine(line, buffer.nextId + i),
    afterGap: hasGap && i === 0,
  }));
  const newest = new Map([...(known ?? []), ...fresh.map((line) => [line.machine, line] as const)]);
  return {
    lines: [...buffer.lines, ...added].sort((a, b) => a.timestamp - b.timestamp).slice(-LINES_MAX),
    newest: new Map(buffer.newest).set(unit, newest),
    nextId: buffer.nextId + added.length,
  };
}

/** Prepares a line for the page. A long one keeps the part that has the text `found`. */
export function shownLine(line: JournalLine, id: number, found = ""): LogLine {
  return { ...line, message: shorten(withoutColours(line.message), found), id, afterGap: false };
}

/**
 * Returns the last output of the run that has failed, without earlier attempts, and without what a new
 * run has written since. `replaced` says that the unit has another file by now.
 */
export function linesBeforeFailure(
  journal: readonly JournalLine[],
  reword: Reword,
  { replaced = false }: { readonly replaced?: boolean } = {},
): LogLine[] {
  const attempt = failedRun(journal, { replaced });
  const endAfter = (...events: JournalEvent[]): number =>
    attempt.findLastIndex(({ event }) => isOneOf(event, events)) + 1;
  // The runs of a crash loop may also exit with code 0.
  const end =
    endAfter("crashed", "start-failed", "unhealthy") || endAfter("completed", "terminated");
  const before = end === 0 ? attempt : attempt.slice(0, end);
  // Each earlier run of a crash loop would repeat the same error.
  const start = before.findLastIndex(({ event }) => event === "restarting");
  const telling = before.slice(start + 1).flatMap((line) => reword(line) ?? []);
  return telling.slice(-FAILURE_LINES).map((line, id) => shownLine(line, id));
}

function shorten(message: string, found: string): string {
  if (message.length <= MESSAGE_CHARACTERS_MAX) return message;
  const match = message.toLowerCase().indexOf(found.toLowerCase());
  const isBeyond = match + found.length > MESSAGE_CHARACTERS_MAX;
  const start = isBeyond ? Math.max(0, match - CONTEXT_CHARACTERS) : 0;
  const end = start + MESSAGE_CHARACTERS_MAX;
  // A slice would keep the whole string in memory.
  const part = [...message.slice(start, end)].join("");
  return `${start > 0 ? "…" : ""}${part}${end < message.length ? "…" : ""}`;
}

/** Formats lines for a file, in the order of time. No control character is left for a terminal to obey. */
export function logText(
  lines: readonly JournalLine[],
  originOf: (line: JournalLine) => string,
): string {
  return lines
    .toSorted((a, b) => a.timestamp - b.timestamp)
    .map((line) => {
      const text = `${originOf(line)} | ${withoutColours(line.message)}`;
      return `${new Date(line.timestamp).toISOString()} ${text.replace(/(?!\t)\p{Cc}/gu, "\uFFFD")}\n`;
    })
    .join("");
}
