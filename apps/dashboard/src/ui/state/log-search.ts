import type { JournalLine } from "@flotilla/client";
import { ApiError, callForLines, ifNotFound } from "../api/http.js";
import { nameOf, plainWords } from "./cluster.js";
import { type LogLine, shownLine } from "./log-buffer.js";

/** The number of matches that a search shows. */
const MATCHES_MAX = 500;
/** Browsers allow six connections to one host, and the page needs the others. */
const CONCURRENT_MAX = 3;
const TIMEOUT_MS = 300_000;

/** The result of a search. */
export interface Matches {
  /** The newest matches, oldest first. */
  readonly lines: readonly LogLine[];
  /** There may be earlier matches. */
  readonly isCut: boolean;
  /** One sentence for each log that was not searched in full. */
  readonly omissions: readonly string[];
}

/** Searches the whole logs of some units. A log that cannot be searched does not hide the others. */
export async function searchLogs(
  units: readonly string[],
  text: string,
  signal: AbortSignal,
): Promise<Matches> {
  const waiting = [...units];
  const omissions: string[] = [];
  let found: JournalLine[] = [];

  async function searchInTurn(): Promise<void> {
    for (let unit = waiting.shift(); unit && !signal.aborted; unit = waiting.shift()) {
      const { lines, notes } = await searchUnit(unit, text, signal);
      omissions.push(...notes.map((note) => `${nameOf(unit).text}: ${note}`));
      const merged = found.concat(lines).sort((a, b) => a.timestamp - b.timestamp);
      found = merged.slice(-MATCHES_MAX);
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_MAX }, searchInTurn));

  // Matches do not follow each other in their log, so each is reworded alone.
  const reworded = found.flatMap((line) => plainWords()(line) ?? []);
  return { lines: reworded.map(shownLine), isCut: found.length === MATCHES_MAX, omissions };
}

interface UnitMatches {
  readonly lines: readonly JournalLine[];
  readonly notes: readonly string[];
}

async function searchUnit(name: string, text: string, signal: AbortSignal): Promise<UnitMatches> {
  const query = { text, matches: MATCHES_MAX };
  const input = { parameters: { name }, query, signal, timeoutMs: TIMEOUT_MS };
  try {
    const route = "GET /flotilla/v1/units/:name/journal/search";
    const all = (await callForLines(route, input).catch(ifNotFound)) ?? [];
    const isNotice = ({ event, cursor }: JournalLine): boolean => event === "gap" && cursor === 0;
    const notes = all.filter(isNotice).map(({ message }) => message);
    return { lines: all.filter((line) => !isNotice(line)), notes };
  } catch (error) {
    const reason = error instanceof ApiError ? error.message : "the connection ended early";
    return { lines: [], notes: [`The log was not searched: ${reason}`] };
  }
}
