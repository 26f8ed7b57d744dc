import type { JournalLine } from "@flotilla/client";
import { readLineBatches, SILENCE_MS } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { Supervisor } from "@flotilla/supervisor";
import { nameOfMachine } from "../state/membership/roster.js";
import { unknownUnit } from "../state/writes/registry.js";
import { earlierMachines } from "./earlier-journal.js";
import { keepAlive } from "./heartbeat.js";
import { lastMatches, type Search, searchOf } from "./journal-matches.js";
import { beginJournal, gapLine, lineOf, localBatches, sendLines } from "./journal-streams.js";
import type { MachinesOfUnit } from "./machines-of.js";
import type { Peers } from "./peers.js";
import { numberOption } from "./query.js";
import { machinesWithRemoved, removedLines, wantsRemoved } from "./removed-journals.js";
import type { Call } from "./router.js";
import { unitName } from "./unit-routes.js";

/** The dependencies of {@link searchJournal}. */
export interface JournalSearchOptions extends MachinesOfUnit {
  readonly supervisor: Supervisor;
  readonly machineId: string;
  readonly peers: Peers;
}

/** A search of one unit's journal, on any machine. */
interface UnitSearch extends Search {
  readonly unit: string;
  /** The unit is a template, and its removed instances are searched. */
  readonly ofRemoved: boolean;
  readonly sinceMs: number;
  readonly signal: AbortSignal;
}

/**
 * Searches a unit's journals on its current and earlier machines, and sends the newest matches in the
 * order of time. A notice follows them for each machine that could not be searched.
 */
export async function searchJournal(call: Call, options: JournalSearchOptions): Promise<void> {
  const { view } = options;
  const { query, response, signal } = call;
  const { name: unit } = unitName(call.parameters);
  const ofRemoved = wantsRemoved(call);
  const sinceMs = numberOption(query, "since") ?? 0;
  const search = { ...searchOf(query), unit, ofRemoved, sinceMs, signal };
  const machines = ofRemoved ? machinesWithRemoved(unit, options) : machinesWithUnit(unit, options);

  beginJournal(response);
  using _alive = keepAlive(response);
  let found: JournalLine[] = [];
  const notices: JournalLine[] = [];
  const searchMachine = async (machine: string): Promise<void> => {
    const read = machine === options.machineId ? localMatches : peerMatches;
    try {
      for await (const lines of read(machine, search, options)) {
        const merged = found.concat(lines).sort((a, b) => a.timestamp - b.timestamp);
        found = merged.slice(-search.matches);
      }
    } catch (error) {
      const message = `The log on ${nameOfMachine(view, machine)} was not searched: ${messageOf(error)}`;
      const place = { machine, unit, cursor: 0, pid: 0, timestamp: Date.now() };
      notices.push(gapLine(place, message));
    }
  };
  await Promise.all(machines.map(searchMachine));

  await sendLines(call, [...found, ...notices]);
  response.end();
}

function machinesWithUnit(unit: string, { view, reader }: MachinesOfUnit): string[] {
  if (!view.units.has(unit)) throw unknownUnit(unit);
  const current = reader.machinesOf(unit);
  return [...current, ...earlierMachines(view, unit, current)];
}

/** The supervisor paces the read, so that it takes only a share of the event loop. */
async function* localMatches(
  machine: string,
  search: UnitSearch,
  options: JournalSearchOptions,
): AsyncGenerator<readonly JournalLine[]> {
  const { unit, sinceMs, signal } = search;
  if (search.ofRemoved) {
    return yield* lastMatches(removedLines(unit, { sinceMs, signal }, options), search);
  }
  const batches = localBatches(options.supervisor, unit, { sinceMs, signal });
  for await (const entries of lastMatches(batches, search)) {
    yield entries.map((entry) => lineOf(machine, entry));
  }
}

async function* peerMatches(
  machine: string,
  search: UnitSearch,
  { peers }: JournalSearchOptions,
): AsyncGenerator<readonly JournalLine[]> {
  const { unit, text, matches, sinceMs, signal } = search;
  const query = new URLSearchParams({ text, matches: `${matches}`, since: `${sinceMs}` });
  if (search.ofRemoved) query.set("removed", "true");
  const path = `/flotilla/v1/local/units/${encodeURIComponent(unit)}/journal?${query}` as const;
  const body = await peers.open(machine, { route: `GET ${path}`, signal });

  for await (const texts of readLineBatches(body, { silenceMs: SILENCE_MS })) {
    yield texts.filter((line) => line !== "").map((line): JournalLine => JSON.parse(line));
  }
}
