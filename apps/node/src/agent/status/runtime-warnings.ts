import type { PreparationHook, PreparationRequest } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";

/** For each container. */
const WARNINGS_MAX = 4;
const LENGTH_MAX = 400;
const NOTE = "warnings:";

/** Text that outlives a restart of flotillad, by key. An empty text deletes its key. */
export interface Notes {
  get(key: string): string | undefined;
  set(key: string, text: string): void;
}

/** Keeps the runtime's warnings about each running container, so that its state can carry them. */
export class RuntimeWarnings implements PreparationHook {
  readonly name: string = "runtime-warnings";
  readonly #byUnit = new Map<string, readonly string[]>();
  readonly #notes: Notes;
  /** Called when a unit has a new warning. */
  onChange: (unit: string) => void = () => {};

  constructor(notes: Notes) {
    this.#notes = notes;
  }

  applies({ container }: UnitModel): boolean {
    return container !== undefined;
  }

  async prepare({ name }: PreparationRequest): Promise<undefined> {
    this.#byUnit.set(name, []);
  }

  async adopt({ name }: PreparationRequest): Promise<undefined> {
    const kept = this.#notes.get(`${NOTE}${name}`);
    this.#byUnit.set(name, kept ? JSON.parse(kept) : []);
    if (kept) this.onChange(name);
  }

  async release(unit: string): Promise<void> {
    const hadWarnings = this.of(unit).length > 0;
    this.#byUnit.delete(unit);
    if (!hadWarnings) return;
    this.#notes.set(`${NOTE}${unit}`, "");
    this.onChange(unit);
  }

  /** Adds a warning, unless the unit runs no container. */
  add(unit: string, message: string): void {
    const known = this.#byUnit.get(unit);
    const text = message.slice(0, LENGTH_MAX);
    if (known === undefined || known.includes(text) || known.length >= WARNINGS_MAX) return;
    this.#byUnit.set(unit, [...known, text]);
    this.#notes.set(`${NOTE}${unit}`, JSON.stringify(this.of(unit)));
    this.onChange(unit);
  }

  of(unit: string): readonly string[] {
    return this.#byUnit.get(unit) ?? [];
  }
}
