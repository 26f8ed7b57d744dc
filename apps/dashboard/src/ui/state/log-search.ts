import type { JournalLine } from "@flotilla/client";
import { ApiError, callForLines, ifNotFound } from "../api/http.js";
import { plainWords, sourceName } from "./cluster.js";
import { type LogLine, shownLine } from "./log-buffer.js";
import { distinctLines, type LogSource } from "./log-sources.js";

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

/** Searches whole logs. A log that cannot be searched does not hide the others. */
export async function searchLogs(
  sources: readonly LogSource[],
  text: string,
  signal: AbortSignal,
): Promise<Matches> {
  const waiting = [...sources];
  const omissions: string[] = [];
  let found: JournalLine[] = [];

  async function searchInTurn(): Promise<void> {
    for (let source = waiting.shift(); source && !signal.aborted; source = waiting.shift()) {
      const { lines, notes } = await searchUnit(source, text, signal);
      omissions.push(...notes.map((note) => `${sourceName(source)}: ${note}`));
      const merged = distinctLines(found.concat(lines)).sort((a, b) => a.timestamp - b.timestamp);
      found = merged.slice(-MATCHES_MAX);
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_MAX }, searchInTurn));

  // Matches do not follow each other in their log, so each is reworded alone.
  const reworded = found.flatMap((line) => plainWords()(line) ?? []);
  const lines = reworded.map((line, id) => shownLine(line, id, text));
  return { lines, isCut: found.length === MATCHES_MAX, omissions };
}

interface UnitMatches {
  readonly lines: readonly JournalLine[];
  readonly notes: readonly string[];
}

async function searchUnit(
  { name, removed }: LogSource,
  text: string,
  signal: AbortSignal,
): Promise<UnitMatches> {
  const query = { text, matches: MATCHES_MAX, removed };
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
