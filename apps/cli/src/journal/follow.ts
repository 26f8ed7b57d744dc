import { setTimeout as sleep } from "node:timers/promises";
import {
  ClientError,
  type ClusterEvent,
  type JournalLine,
  type JournalQuery,
} from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Selection } from "../cluster-units/selection.js";
import type { Context } from "../command-context.js";

/** How long lines are buffered so that those of several units can be sorted by time. */
const GATHER_MS = 250;
/** The maximum number of buffered lines. Beyond it, they are shown at once. */
const WAITING_MAX = 10_000;
/** How long before its state event a unit may have logged its first lines, including clock skew. */
const EARLIER_MS = 5_000;

/**
 * Follows the journals of the selected units, sorting lines that arrive close together by time. A
 * unit that matches later is followed from its first line, and an unscheduled one as soon as it has
 * a machine. Returns when all named units are destroyed, or never if the selection can match new
 * units. `query` selects the earlier lines of the units that match at first, and may depend on the unit.
 */
export async function followUnits(
  { api, note, warn }: Context,
  selection: Selection,
  query: JournalQuery | ((unit: string) => Promise<JournalQuery>),
  show: (batch: readonly JournalLine[]) => Promise<void>,
): Promise<void> {
  const over = new AbortController();
  const { signal } = over;
  const pause = (): Promise<void> => sleep(GATHER_MS, undefined, { signal });
  const reading = new Set<string>();
  const destroyed = new Set<string>();
  const lastTimes = new Map<string, number>();
  let waiting: JournalLine[] = [];
  let shown = Promise.resolve();
  let named: readonly string[] | undefined;
  const began = Date.now();

  /** Resolves when the buffered lines have been shown, after those of earlier calls. */
  function flush(): Promise<void> {
    const batch = waiting.sort((a, b) => a.timestamp - b.timestamp);
    waiting = [];
    shown = shown.then(() => show(batch));
    return shown;
  }

  async function read(unit: string, which: typeof query): Promise<void> {
    reading.add(unit);
    destroyed.delete(unit);
    try {
      const range = typeof which === "function" ? await which(unit) : which;
      for await (const batch of api.journalBatches(unit, { ...range, follow: true }, { signal })) {
        for (const line of batch) waiting.push(line);
        lastTimes.set(unit, batch.at(-1)?.timestamp ?? 0);
        if (waiting.length >= WAITING_MAX) await flush();
      }
      destroyed.add(unit);
    } catch (error) {
      // Keep following the other units. This one is read again on its next event.
      if (!ClientError.is(error)) throw error;
      warn(harmless(`WARNING: ${error.message}`));
      if (error.code === "unknown-unit") destroyed.add(unit);
    } finally {
      reading.delete(unit);
    }
  }

  async function readAll(): Promise<void> {
    try {
      for await (const event of api.events({}, { signal })) await take(event);
    } catch (error) {
      if (!ClientError.is(error) || error.code !== "compacted") throw error;
      // Events from the outage were compacted, so start over.
      await readAll();
    }
  }

  async function take(event: ClusterEvent): Promise<void> {
    if (event.type === "ready") {
      // Each reconnection repeats this event. Journals that are already open resume by themselves.
      const isFirst = named === undefined;
      named = selection.among(await api.units());
      if (isFirst && named.length === 0) note("no unit matches yet; waiting for one");
      for (const unit of named) {
        if (isFirst) start(read(unit, query));
        else readOn(unit, began);
      }
    } else if (event.type === "unit-removed" && !reading.has(event.unit)) {
      destroyed.add(event.unit);
    } else if (event.type === "unit-state" && selection.has(event.unit)) {
      readOn(event.unit, event.time ?? Date.now());
    }
  }

  /**
   * Starts reading a unit from shortly before `time`, after the lines already shown, unless it is
   * being read.
   */
  function readOn(unit: string, time: number): void {
    if (reading.has(unit)) return;
    const since = Math.max(time - EARLIER_MS, (lastTimes.get(unit) ?? 0) + 1);
    start(read(unit, { since }));
  }

  function start(task: Promise<void>): void {
    task.catch((error: unknown) => over.abort(error));
  }

  const isOver = (): boolean =>
    !selection.isOpen && named !== undefined && named.every((unit) => destroyed.has(unit));
  start(readAll());
  try {
    while (!isOver() || waiting.length > 0) {
      await pause();
      await flush();
    }
  } catch (error) {
    // An aborted sleep has a generic error; the abort reason is the real one.
    throw signal.aborted ? signal.reason : error;
  } finally {
    over.abort();
  }
}
