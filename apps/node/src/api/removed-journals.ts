// A machine keeps the journal of a replica that was removed, and no record in the store leads to it.

import type { JournalLine } from "@flotilla/client";
import { batchesInOrder } from "@flotilla/client/internal";
import type { JournalOptions, Supervisor } from "@flotilla/supervisor";
import { NodeError } from "../errors.js";
import { lineOf, localBatches } from "./journal-streams.js";
import type { MachinesOfUnit } from "./machines-of.js";
import type { Call } from "./router.js";
import { unitName } from "./unit-routes.js";

/** Tells whether a request is for a template's removed instances. Throws NodeError `bad-request` if it cannot be. */
export function wantsRemoved({ query, parameters }: Call): boolean {
  if (query.get("removed") !== "true") return false;
  const { name } = unitName(parameters);
  if (name.includes("@.") && query.get("follow") !== "true") return true;
  throw new NodeError("bad-request", "removed=true needs a template, and cannot follow", {
    hint: "name a template such as web@.service",
  });
}

/** Returns the machines that may keep such journals. A distant one is asked only if it has an instance. */
export function machinesWithRemoved(template: string, { view, reader }: MachinesOfUnit): string[] {
  const instances = [...view.units.keys()].filter((unit) => isInstance(unit, template));
  const current = new Set(instances.flatMap((unit) => reader.machinesOf(unit)));
  return [...view.machines].flatMap(([id, { value }]) =>
    value.distant && !current.has(id) ? [] : id,
  );
}

/** Reads the journals of a template's instances that this machine no longer has, in the order of time. */
export async function* removedLines(
  template: string,
  options: JournalOptions,
  { supervisor, machineId }: { readonly supervisor: Supervisor; readonly machineId: string },
): AsyncGenerator<readonly JournalLine[]> {
  async function* linesOf(unit: string): AsyncGenerator<readonly JournalLine[]> {
    for await (const batch of localBatches(supervisor, unit, options)) {
      yield batch.map((entry) => lineOf(machineId, entry));
    }
  }
  const kept = (await supervisor.unloadedJournals?.()) ?? [];
  yield* batchesInOrder(kept.filter((unit) => isInstance(unit, template)).map(linesOf));
}

function isInstance(unit: string, template: string): boolean {
  return unit !== template && unit.replace(/@.*\./, "@.") === template;
}
