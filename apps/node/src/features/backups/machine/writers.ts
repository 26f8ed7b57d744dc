import { isOneOf } from "@flotilla/internal";
import { DataMap, isBatchOrOneOff, type UnitFilter } from "../../data/index.js";
import type { Item } from "../items.js";
import type { SaverParts } from "./save-task.js";

/** Selects the units that can write to any of these items. */
export function writerFilter(machine: SaverParts, items: readonly Item[]): UnitFilter {
  const map = new DataMap(machine);
  return (model) => map.writes(model, items);
}

/** Lists the writers of these items that run on this machine. */
export function runningWriters(machine: SaverParts, items: readonly Item[]): string[] {
  return machine.holds.running(writerFilter(machine, items)).map((model) => model.name.name);
}

/** Like {@link runningWriters}, without pods, jobs and one-off containers. */
export function runningServices(machine: SaverParts, items: readonly Item[]): string[] {
  return machine.holds
    .running(writerFilter(machine, items))
    .filter((model) => model.container !== undefined && !isBatchOrOneOff(model))
    .map((model) => model.name.name);
}

/** Has the writers of these items put the data in their memory on the disk. */
export async function flushWriters(
  machine: SaverParts,
  items: readonly Item[],
  signal: AbortSignal,
): Promise<void> {
  const commands = items.flatMap((item) => item.before ?? []);
  // A writer that stops does this by itself.
  const unflushed = items.filter(
    (item) => item.before !== undefined || isOneOf(item.method, ["freeze", "snapshot"]),
  );
  for (const unit of runningServices(machine, unflushed)) {
    await machine.data.flusher.flush(unit, commands, signal);
  }
}
