import { type GivenOrigin, INFORMATION } from "./journal/entry.js";
import type { Journal } from "./journal/journal.js";
import type { LoadedUnits } from "./loaded-units.js";
import type { CoarseChange, UnitChange } from "./unit.js";
import { describeChange } from "./unit-change.js";
import type { UnitEntry } from "./unit-entry.js";

/** Writes messages and state changes to the journals of units. */
export class UnitLog {
  readonly #journal: Journal;
  readonly #units: LoadedUnits;

  constructor(journal: Journal, units: LoadedUnits) {
    this.#journal = journal;
    this.#units = units;
  }

  /** Writes a supervisor message about a unit. */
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
    if (entry) this.append(entry, line, [message]);
    else this.#journal.append(name, line);
  }

  append(entry: UnitEntry, origin: GivenOrigin, messages: readonly string[]): void {
    const { logFields: fields } = entry.definition;
    this.#journal.appendLines(journalOf(entry), fields ? { ...origin, fields } : origin, messages);
  }

  /** Resolves when the unit's journal has room for more. Undefined if it has room now. */
  room(entry: UnitEntry): Promise<void> | undefined {
    return this.#journal.room(journalOf(entry));
  }

  /** Logs a change in advance, so that the message precedes the unit's output. */
  begins(entry: UnitEntry, change: CoarseChange): void {
    if (this.#logChange(entry, change)) entry.loggedState = change.after;
  }

  changed(entry: UnitEntry, change: UnitChange): void {
    // auto-restart only waits for RestartSec=; the start is logged by the job that follows.
    if (change.sub !== "auto-restart" && entry.loggedState !== change.after)
      this.#logChange(entry, change);
    entry.loggedState = undefined;
  }

  /** Logs a change. Returns false if it is not worth logging. */
  #logChange({ name, definition }: UnitEntry, change: CoarseChange): boolean {
    const message = describeChange(name, change, definition.model?.unit.description || name);
    if (message !== undefined) this.write(name, message);
    return message !== undefined;
  }
}

/** Per-connection instances share their template's journal, since there may be thousands. */
function journalOf({ name, ofTemplate }: UnitEntry): string {
  return ofTemplate ?? name;
}
