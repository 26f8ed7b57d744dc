import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import type { Logger } from "pino";
import * as v from "valibot";
import { backgroundTask } from "../../background-task.js";

/** The oldest entries are dropped beyond this number. */
const ENTRIES_MAX = 5_000;

/** The file of a ledger: `NAME.json` in a directory. */
export interface LedgerPlace {
  readonly directory: string;
  readonly name: string;
  readonly log: Logger;
}

const pathOf = ({ directory, name }: LedgerPlace): string => join(directory, `${name}.json`);

/** Reads the entries of a ledger. A damaged file counts as a missing one, and gives undefined. */
export async function readLedger<Entry>(
  place: LedgerPlace,
  schema: v.GenericSchema<unknown, Entry>,
): Promise<Record<string, Entry> | undefined> {
  const file = pathOf(place);
  try {
    const json: unknown = JSON.parse(await readFile(file, "utf8"));
    const content = v.parse(v.looseObject({ format: v.literal(1) }), json);
    return v.parse(v.record(v.string(), schema), content[place.name]);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") {
      place.log.warn({ file, reason: messageOf(error) }, "cannot read the units' records");
    }
    return undefined;
  }
}

/** One entry for each of this machine's units, in a file that survives a power loss. */
export class UnitLedger<Entry> {
  /** The data directory had no such file, so it is new or an earlier release has used it. */
  readonly isNew: boolean;
  readonly #place: LedgerPlace;
  readonly #entries: Map<string, Entry>;
  #writing: Promise<void> = Promise.resolve();
  /** The write that waits for the current one. There is at most one. */
  #queued: Promise<void> | undefined;

  constructor(place: LedgerPlace, entries: Record<string, Entry> | undefined) {
    this.isNew = entries === undefined;
    this.#place = place;
    this.#entries = new Map(Object.entries(entries ?? {}));
  }

  get(unit: string): Entry | undefined {
    return this.#entries.get(unit);
  }

  /** Returns a copy of all entries. */
  entries(): [unit: string, entry: Entry][] {
    return [...this.#entries];
  }

  /** Replaces a unit's entry, or deletes it. The file follows in the background. */
  set(unit: string, entry: Entry | undefined): void {
    if (JSON.stringify(entry) === JSON.stringify(this.#entries.get(unit))) return;
    this.#entries.delete(unit);
    if (entry !== undefined) this.#entries.set(unit, entry);
    const [oldest = ""] = this.#entries.keys();
    if (this.#entries.size > ENTRIES_MAX) this.#entries.delete(oldest);
    this.save();
  }

  /** Writes the file in the background. */
  save(): void {
    this.#queued ??= this.#writing.then(() => {
      this.#queued = undefined;
      return this.#write();
    });
    this.#writing = this.#queued;
  }

  /** Resolves once all changes so far are on disk, or could not be written. Never rejects. */
  synced(): Promise<void> {
    return this.#writing;
  }

  /** A full disk must not keep containers from starting. */
  async #write(): Promise<void> {
    const file = pathOf(this.#place);
    const text = JSON.stringify({
      format: 1,
      [this.#place.name]: Object.fromEntries(this.#entries),
    });
    const task = backgroundTask(this.#place.log, `save ${file}`);
    try {
      await replaceFile(file, text);
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
  }
}
