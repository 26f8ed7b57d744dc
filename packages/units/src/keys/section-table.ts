import type { AssignmentNode } from "../syntax/tree.js";
import type { UnitType } from "../types.js";
import type { IsPlain } from "./plain.js";
import type { KeySpec, KeyTable, ValueType } from "./value-type.js";

/** A section: its keys, and the types of unit that have it (all when absent). */
export interface SectionSpec {
  readonly keys: KeyTable;
  readonly types?: readonly UnitType[];
  /** Unknown keys, including custom `X-` keys, are errors. */
  readonly isClosed?: true;
  /** The section's key names are generic, so diagnostics for other sections never suggest it. */
  readonly isApart?: true;
}

/** Where a key's values accumulate, shared with its older spellings. Compared by identity. */
export interface Slot {
  readonly section: string;
  readonly key: string;
  /** One of 31 bits in a filter that detects most empty slots without a search. */
  readonly bit: number;
}

/**
 * A key's specification, precomputed for reading files. It is a class with flat fields, because a
 * single object shape keeps the per-line lookups fast.
 */
export class KeyRow {
  readonly spec: KeySpec;
  readonly type: ValueType<unknown>;
  readonly slot: Slot;
  /** The second slot of a key that sets two. */
  readonly second: Slot | undefined;
  /** The bits of both slots. */
  readonly bits: number;
  readonly isPlain: IsPlain | undefined;
  /** The key is deprecated or removed. */
  readonly isOld: boolean;
  /** An empty value resets the key. */
  readonly isCleared: boolean;
  /** An empty value needs no diagnostic. */
  readonly isPlainEmpty: boolean;

  constructor(spec: KeySpec, slot: Slot, second: Slot | undefined) {
    this.spec = spec;
    this.type = spec.type;
    this.slot = slot;
    this.second = second;
    this.bits = slot.bit | (second?.bit ?? 0);
    this.isPlain = spec.type.isPlain;
    this.isCleared = spec.type.empty === "reset";
    this.isPlainEmpty = isPlainEmpty(spec.type);
    this.isOld = spec.deprecated !== undefined || spec.removed === true;
  }
}

function isPlainEmpty({ empty, isPlain }: ValueType<unknown>): boolean {
  return empty === "reset" || (empty === "read" && isPlain?.(new Uint8Array(1), 0, 0) === true);
}

/** A section and its rows by key. */
export class SectionRows {
  readonly spec: SectionSpec;
  readonly keys: ReadonlyMap<string, KeyRow>;
  /** A cache of rows by `keyNumber`. */
  readonly #numbered: (KeyRow | undefined)[] = [];

  constructor(spec: SectionSpec, keys: ReadonlyMap<string, KeyRow>) {
    this.spec = spec;
    this.keys = keys;
  }

  /** The row of an assignment's key, if the section has it. */
  rowOf({ key, keyNumber }: AssignmentNode): KeyRow | undefined {
    const found = keyNumber < this.#numbered.length ? this.#numbered[keyNumber] : undefined;
    if (found !== undefined) return found;
    const row = this.keys.get(key);
    if (keyNumber > 0 && row !== undefined) {
      while (this.#numbered.length <= keyNumber) this.#numbered.push(undefined);
      this.#numbered[keyNumber] = row;
    }
    return row;
  }
}

/** The sections of one kind of file, and their keys, by name. */
export class SectionTable {
  readonly sections: Readonly<Record<string, SectionSpec>>;
  /** The sections that have been used. A service needs few of them, and each has hundreds of keys. */
  readonly #rows = new Map<string, SectionRows>();
  readonly #slots = new Map<string, Map<string, Slot>>();
  /** A cache of the last section looked up, since consecutive lookups usually share it. */
  #lastSection = "";
  #lastSlots: ReadonlyMap<string, Slot> | undefined;
  #slotCount = 0;

  constructor(sections: Readonly<Record<string, SectionSpec>>) {
    this.sections = sections;
  }

  #addSection(name: string): SectionRows | undefined {
    const spec = this.section(name);
    if (spec === undefined) return undefined;
    const keys = new Map<string, KeyRow>();
    for (const key in spec.keys) keys.set(key, this.#row(name, key, spec.keys[key]!));
    const rows = new SectionRows(spec, keys);
    this.#rows.set(name, rows);
    return rows;
  }

  #row(section: string, key: string, spec: KeySpec): KeyRow {
    const [first = key, second] = spec.sets ?? [spec.renamed ?? key];
    const other = second === undefined ? undefined : this.#makeSlot(section, second);
    return new KeyRow(spec, this.#makeSlot(section, first), other);
  }

  /** Returns or creates a slot. `name` may be `Section.Key` to refer to another section. */
  #makeSlot(home: string, name: string): Slot {
    const dot = name.indexOf(".");
    const section = dot === -1 ? home : name.slice(0, dot);
    const key = name.slice(dot + 1);
    const slots = this.#slots.get(section) ?? new Map<string, Slot>();
    this.#slots.set(section, slots);
    const slot = slots.get(key) ?? { section, key, bit: 1 << (this.#slotCount++ % 31) };
    slots.set(key, slot);
    return slot;
  }

  /** The row of a key, if the section and the key are known. */
  key(section: string, key: string): KeySpec | undefined {
    return this.rows(section)?.keys.get(key)?.spec;
  }

  /** Undefined for an unknown section. */
  rows(section: string): SectionRows | undefined {
    return this.#rows.get(section) ?? this.#addSection(section);
  }

  /** Undefined if no key sets it, or if no section with such a key has been used. */
  slot(section: string, key: string): Slot | undefined {
    if (section !== this.#lastSection || this.#lastSlots === undefined) {
      this.#lastSection = section;
      this.#lastSlots = this.#slots.get(section);
    }
    return this.#lastSlots?.get(key);
  }

  /** The section of that name, if known. */
  section(name: string): SectionSpec | undefined {
    // Names such as `constructor` must find nothing.
    return Object.hasOwn(this.sections, name) ? this.sections[name] : undefined;
  }

  get names(): readonly string[] {
    return Object.keys(this.sections);
  }
}
