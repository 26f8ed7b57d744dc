import { type GivenEntry, INFORMATION } from "./journal/entry.js";
import type { Journal } from "./journal/journal.js";
import type { LoadedUnits } from "./loaded-units.js";
import type { CoarseChange, UnitChange } from "./unit.js";
import { describeChange } from "./unit-change.js";
import type { UnitEntry } from "./unit-entry.js";

/** Writes into the journals of units, and tells there of their changes of state. */
export class UnitLog {
  readonly #journal: Journal;
  readonly #units: LoadedUnits;

  constructor(journal: Journal, units: LoadedUnits) {
    this.#journal = journal;
    this.#units = units;
  }

  /** What the supervisor has to say of a unit. */
  write(name: string, message: string, priority: number = INFORMATION): void {
    const entry = this.#units.get(name);
    const { pid } = process;
    const line = {
      source: "supervisor",
      identifier: "supervisor",
      pid,
      priority,
      message,
    } as const;
    if (entry) this.append(entry, line);
    else this.#journal.append(name, line);
  }

  append(entry: UnitEntry, line: GivenEntry): void {
    const { logFields: fields } = entry.definition;
    this.#journal.append(journalOf(entry), fields ? { ...line, fields } : line);
  }

  /** Resolves when the unit's journal has room for more. Undefined if it has room now. */
  room(entry: UnitEntry): Promise<void> | undefined {
    return this.#journal.room(journalOf(entry));
  }

  /** A change is about to begin: what the unit writes in it comes after the word of it. */
  begins(entry: UnitEntry, change: CoarseChange): void {
    if (this.#tellOf(entry, change)) entry.toldOf = change.after;
  }

  changed(entry: UnitEntry, change: UnitChange): void {
    // In auto-restart it waits for RestartSec=; the job that follows starts it.
    if (change.sub !== "auto-restart" && entry.toldOf !== change.after) this.#tellOf(entry, change);
    entry.toldOf = undefined;
  }

  /** False where nobody needs to read of it. */
  #tellOf({ name, definition }: UnitEntry, change: CoarseChange): boolean {
    const message = describeChange(name, change, definition.model?.unit.description || name);
    if (message !== undefined) this.write(name, message);
    return message !== undefined;
  }
}

/** What serves one connection writes with the others of its kind: there may be thousands. */
function journalOf({ name, ofTemplate }: UnitEntry): string {
  return ofTemplate ?? name;
}
