import type { JournalQuery } from "./api/routes.js";
import type { JournalLine } from "./api/units.js";
import type { Connection } from "./connection.js";
import { ClientError } from "./errors.js";
import { readLines } from "./lines.js";
import { pathOf } from "./path.js";
import { resumed, SILENCE_MS } from "./resumed.js";

/** How far machines' clocks may be apart: so much before its last line a unit is read on elsewhere. */
const CLOCKS_MS = 5_000;

/** A machine that was away is read on from its own last line, and at most so much before the newest of all. */
const AWAY_MS = 60_000;

/** What a unit has on no machine, or on one that just died, it may soon have on another. */
const PASSING = ["not-found", "machine-unreachable"];

/**
 * A unit's lines as they come. One that is followed goes on when the unit gets another file or machine, or a
 * connection breaks, and ends when the unit is destroyed.
 */
export async function* readJournal(
  connection: Connection,
  name: string,
  query: JournalQuery,
  signal: AbortSignal | undefined,
): AsyncGenerator<JournalLine> {
  const follow = query.follow === true;
  /** The last line of each machine. */
  const last = new Map<string, JournalLine>();
  /** When the first answer began, by the clock of its node. */
  let begun: number | undefined;

  function rest(): JournalQuery {
    if (begun === undefined) return query;
    const times = [...last.values()].map(({ timestamp }) => timestamp);
    const since = Math.max(query.since ?? 0, readUntil(times, begun));
    return { follow, since, ...(query.machine && { machine: query.machine }) };
  }

  async function* open(): AsyncGenerator<JournalLine | undefined> {
    const path = pathOf("GET /flotilla/v1/units/:name/journal", { name }, { ...rest() });
    const response = await connection.open({ method: "GET", path, signal });
    begun ??= Date.parse(response.headers.date ?? "") || Date.now();
    yield undefined;
    for await (const text of readLines(response, { silenceMs: SILENCE_MS })) {
      // A sign of life.
      if (text === "") continue;
      const line = JSON.parse(text) as JournalLine;
      if (!isAfter(line, last.get(line.machine))) continue;
      last.set(line.machine, line);
      yield line;
    }
  }

  try {
    yield* resumed({ open, endless: follow, passing: follow ? PASSING : [], signal });
  } catch (error) {
    const isDestroyed = ClientError.is(error) && error.code === "unknown-unit";
    if (begun === undefined || !isDestroyed) throw error;
  }
}

/** Up to when all machines were read for sure, by the times of their last lines. */
function readUntil(times: readonly number[], begun: number): number {
  if (times.length === 0) return begun;
  const newest = Math.max(...times);
  const earliest = Math.min(newest, Math.max(begun, newest - AWAY_MS));
  return Math.max(earliest, Math.min(...times)) - CLOCKS_MS;
}

/** A machine that forgot a unit's journal counts anew. */
function isAfter(line: JournalLine, last: JournalLine | undefined): boolean {
  return last === undefined || line.cursor > last.cursor || line.timestamp > last.timestamp;
}
