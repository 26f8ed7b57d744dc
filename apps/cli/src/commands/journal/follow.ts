import { setTimeout as sleep } from "node:timers/promises";
import {
  ClientError,
  type ClusterEvent,
  type JournalLine,
  type JournalQuery,
} from "@flotilla/client";
import type { Context } from "../../context.js";
import type { Selection } from "../../units/selection.js";

/** How long lines of several units wait for earlier ones of others, milliseconds. */
const GATHER_MS = 250;
/** Lines of several units that wait to be printed; units that write faster than that are held back. */
const WAITING_MAX = 10_000;
/** How long before its state is told a unit may have written its first lines, machines' clocks included. */
const EARLIER_MS = 5_000;

/**
 * Shows what units write from now on, in the order of their times as far as that comes together. Those that come
 * to match later are followed from their first line on, and one that has no machine as soon as it has. It is
 * over when all units are destroyed that were named, and never where others may come.
 */
export async function followUnits(
  { api, warn }: Context,
  selection: Selection,
  query: JournalQuery,
  show: (line: JournalLine) => Promise<void>,
): Promise<void> {
  const over = new AbortController();
  const { signal } = over;
  const pause = (): Promise<void> => sleep(GATHER_MS, undefined, { signal });
  const reading = new Set<string>();
  const destroyed = new Set<string>();
  const lastTimes = new Map<string, number>();
  let waiting: JournalLine[] = [];
  let named: readonly string[] | undefined;
  const began = Date.now();

  async function read(unit: string, which: JournalQuery): Promise<void> {
    reading.add(unit);
    destroyed.delete(unit);
    try {
      for await (const line of api.journal(unit, { ...which, follow: true }, { signal })) {
        while (waiting.length >= WAITING_MAX) await pause();
        waiting.push(line);
        lastTimes.set(unit, line.timestamp);
      }
      destroyed.add(unit);
    } catch (error) {
      // It hides nothing of the others, and is read when it tells of itself.
      if (!ClientError.is(error)) throw error;
      warn(`WARNING: ${error.message}`);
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
      // What happened while no node could be reached is forgotten: it begins anew.
      await readAll();
    }
  }

  async function take(event: ClusterEvent): Promise<void> {
    if (event.type === "ready") {
      // It comes again with each new connection: what is read then goes on by itself.
      const isFirst = named === undefined;
      named = selection.among(await api.units());
      if (isFirst && named.length === 0) warn("no unit matches yet; waiting for one");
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

  /** Reads one that is not read yet from about a moment on, behind what was shown of it. */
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
      const now = waiting.sort((a, b) => a.timestamp - b.timestamp);
      waiting = [];
      for (const line of now) await show(line);
    }
  } catch (error) {
    // A pause that is broken off says only that something failed.
    throw signal.aborted ? signal.reason : error;
  } finally {
    over.abort();
  }
}
