import type { Records, UnitRecord } from "../records.js";
import type { RecordCache } from "./record-cache.js";

/** The frequent records that no agent reads to decide which units it runs. */
const IRRELEVANT: ReadonlySet<keyof Records> = new Set([
  "attachment",
  "departure",
  "imageCopy",
  "networkPeer",
  "roster",
  "subnet",
  "updateReport",
]);
const OF_ONE_UNIT: ReadonlySet<keyof Records> = new Set([
  "unit",
  "desired",
  "schedule",
  "finished",
  "failure",
]);

/** Tells without parsing whether a unit file may have Global=. */
export function mayBeGlobal(unit: UnitRecord | undefined): boolean {
  return unit?.content.includes("Global") ?? false;
}

/**
 * The machines whose own units a batch of changes may affect. It errs towards too many. A machine that
 * waits for the units of others must follow all changes.
 */
export class ConcernedMachines {
  readonly #ids = new Set<string>();
  #isAll = false;

  /** For a listing, or a change of the connection. */
  static all(): ConcernedMachines {
    const concerned = new ConcernedMachines();
    concerned.#isAll = true;
    return concerned;
  }

  has(machine: string): boolean {
    return this.#isAll || this.#ids.has(machine);
  }

  /** Call this before and after the view changes a record. `machine` is that of a state. */
  note(view: RecordCache, kind: keyof Records, name: string, machine = ""): void {
    if (this.#isAll || IRRELEVANT.has(kind)) return;
    if (kind === "state") this.#ids.add(machine);
    else if (kind === "machine" || kind === "override") this.#ids.add(name);
    else if (!OF_ONE_UNIT.has(kind) || mayRunAnywhere(view, name)) this.#isAll = true;
    else this.#ids.add(view.schedule.get(name)?.value.machine ?? "");
  }
}

/** Global units, and the templates of sockets with Accept=yes, have no schedule record. */
function mayRunAnywhere(view: RecordCache, name: string): boolean {
  if (name.includes("@.") || mayBeGlobal(view.units.get(name)?.value)) return true;
  return !view.canReadAll();
}
