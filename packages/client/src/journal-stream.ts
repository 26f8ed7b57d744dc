import { SILENCE_MS } from "./api/heartbeat.js";
import type { JournalQuery, JournalSearchQuery } from "./api/routes.js";
import type { JournalLine } from "./api/units.js";
import type { Connection } from "./connection.js";
import { ClientError } from "./errors.js";
import { readLineBatches, readLines } from "./lines.js";
import { pathOf } from "./path.js";
import { resumed } from "./resumed.js";

/**
 * The tolerated clock skew between machines. A resumed stream starts this much before its last
 * line.
 */
const CLOCKS_MS = 5_000;

/**
 * A stream resumes from the last line of the machine that is furthest behind, but at most this long
 * before the newest line.
 */
const AWAY_MS = 60_000;

/**
 * Transient errors: a unit that has no machine, or whose machine just died, may soon be
 * rescheduled.
 */
const PASSING = ["not-found", "machine-unreachable"];

/**
 * Streams a unit's journal in batches. With `follow`, it resumes after the unit is updated or moved or the
 * connection is lost, and ends when the unit is destroyed.
 */
export async function* readJournal(
  connection: Connection,
  name: string,
  query: JournalQuery,
  signal: AbortSignal | undefined,
): AsyncGenerator<JournalLine[]> {
  const follow = query.follow === true;
  /** The last line of each machine. */
  const last = new Map<string, JournalLine>();
  /** When the first answer began, by the clock of its node. */
  let begun: number | undefined;

  function rest(): JournalQuery {
    // A follower's `lines` would cut what the unit has written since.
    const canRepeat = last.size === 0 && !(follow && query.lines !== undefined);
    if (begun === undefined || canRepeat) return query;
    const times = [...last.values()].map(({ timestamp }) => timestamp);
    const since = Math.max(query.since ?? 0, readUntil(times, begun));
    const { machine, hash, removed } = query;
    return {
      follow,
      since,
      ...(machine && { machine }),
      ...(hash && { hash }),
      ...(removed && { removed }),
    };
  }

  async function* open(): AsyncGenerator<JournalLine[] | undefined> {
    const path = pathOf("GET /flotilla/v1/units/:name/journal", { name }, { ...rest() });
    const response = await connection.open({ method: "GET", path, signal });
    begun ??= Date.parse(response.headers.date ?? "") || Date.now();
    yield undefined;
    for await (const texts of readLineBatches(response, { silenceMs: SILENCE_MS })) {
      const batch: JournalLine[] = [];
      for (const text of texts) {
        // An empty line is a heartbeat.
        if (text === "") continue;
        const line = JSON.parse(text) as JournalLine;
        if (!isAfter(line, last.get(line.machine))) continue;
        last.set(line.machine, line);
        batch.push(line);
      }
      if (batch.length > 0) yield batch;
    }
  }

  try {
    yield* resumed({ open, endless: follow, passing: follow ? PASSING : [], signal });
  } catch (error) {
    const isDestroyed = ClientError.is(error) && error.code === "unknown-unit";
    if (begun === undefined || !isDestroyed) throw error;
  }
}

/** Returns the lines that the cluster finds in a unit's journal. */
export async function searchJournal(
  connection: Connection,
  name: string,
  query: JournalSearchQuery,
  signal: AbortSignal | undefined,
): Promise<JournalLine[]> {
  const path = pathOf("GET /flotilla/v1/units/:name/journal/search", { name }, { ...query });
  const response = await connection.open({ method: "GET", path, signal });
  const lines: JournalLine[] = [];
  for await (const text of readLines(response, { silenceMs: SILENCE_MS })) {
    if (text !== "") lines.push(JSON.parse(text) as JournalLine);
  }
  return lines;
}

/** Returns the time to resume from, given the time of each machine's last line. */
function readUntil(times: readonly number[], begun: number): number {
  if (times.length === 0) return begun;
  const newest = Math.max(...times);
  const earliest = Math.min(newest, Math.max(begun, newest - AWAY_MS));
  return Math.max(earliest, Math.min(...times)) - CLOCKS_MS;
}

/**
 * The timestamp is compared too, because a machine that has dropped a unit's journal restarts its
 * cursors.
 */
function isAfter(line: JournalLine, last: JournalLine | undefined): boolean {
  return last === undefined || line.cursor > last.cursor || line.timestamp > last.timestamp;
}
