import {
  type Assignment,
  expandSpecifiers,
  findKey,
  type MachineSpecifiers,
  parseBoolean,
  parseTimeSpan,
  splitWords,
  type UnitName,
  UnitsError,
} from "@flotilla/units";

type Given = Pick<Assignment, "section" | "key" | "value">;

/** One assignment of a key, in file order. */
export interface SettingValue {
  readonly key: string;
  readonly value: string;
}

/**
 * The settings of a unit that are not in its typed model. systemd's rules apply: an empty value
 * resets the key, the last scalar wins, and specifiers are expanded. Invalid values were reported
 * at load time and are ignored.
 */
export class UnitSettings {
  readonly name: UnitName;
  readonly #assignments: readonly Given[];
  readonly #machine: MachineSpecifiers;

  constructor(
    name: UnitName,
    { assignments }: { readonly assignments: readonly Given[] },
    machine: MachineSpecifiers,
  ) {
    this.name = name;
    this.#assignments = assignments.map(withPresentName);
    this.#machine = machine;
  }

  /** Returns these settings followed by others. */
  with(section: string, values: Readonly<Record<string, string>>): UnitSettings {
    const more = Object.entries(values).map(([key, value]) => ({ section, key, value }));
    const assignments = [...this.#assignments, ...more];
    return new UnitSettings(this.name, { assignments }, this.#machine);
  }

  /** Returns these settings restricted to the given keys. */
  only(keys: ReadonlySet<string>): UnitSettings {
    const assignments = this.#assignments.filter(({ key }) => keys.has(key));
    return new UnitSettings(this.name, { assignments }, this.#machine);
  }

  /** The names of the keys that a section sets. */
  keys(section: string): ReadonlySet<string> {
    return new Set(this.#in(section).map(({ key }) => key));
  }

  /**
   * Returns the effective, expanded values of the given keys. An empty value resets its own list.
   */
  all(section: string, keys: readonly string[]): readonly SettingValue[] {
    let found: SettingValue[] = [];
    for (const { key, value } of this.#in(section)) {
      if (!keys.includes(key)) continue;
      if (value === "") found = found.filter((one) => !sharesList(section, one.key, key));
      else if (this.#read(section, key, value) !== undefined)
        found.push({ key, value: this.expand(value) });
    }
    return found;
  }

  /** Like `all`, with each value parsed by its key's type. */
  typed<T>(section: string, keys: readonly string[]): readonly T[] {
    let found: { readonly key: string; readonly value: T }[] = [];
    for (const { key, value } of this.#in(section)) {
      if (!keys.includes(key)) continue;
      const read = value === "" ? undefined : this.#read(section, key, value);
      if (value === "") found = found.filter((one) => !sharesList(section, one.key, key));
      else if (read !== undefined) found.push({ key, value: read as T });
    }
    return found.map(({ value }) => value);
  }

  /** Returns a key's raw values, including empty ones, for keys where those do not mean a reset. */
  written(section: string, key: string): readonly string[] {
    return this.#in(section)
      .filter((one) => one.key === key)
      .map(({ value }) => this.expand(value));
  }

  last(section: string, key: string): string | undefined {
    return this.all(section, [key]).at(-1)?.value;
  }

  flag(section: string, key: string, otherwise = false): boolean {
    const value = this.last(section, key);
    return (value === undefined ? undefined : parsed(() => parseBoolean(value))) ?? otherwise;
  }

  /** Milliseconds. */
  span(section: string, key: string, otherwise: number): number {
    const value = this.last(section, key);
    return (value === undefined ? undefined : parsed(() => parseTimeSpan(value))) ?? otherwise;
  }

  number(section: string, key: string, otherwise: number, base = 10): number {
    const value = Number.parseInt(this.last(section, key) ?? "", base);
    return Number.isNaN(value) ? otherwise : value;
  }

  words(section: string, key: string): readonly string[] {
    return this.all(section, [key]).flatMap(({ value }) => splitWords(value));
  }

  expand(text: string): string {
    return expandSpecifiers(text, this.name, this.#machine).text;
  }

  #in(section: string): readonly Given[] {
    return this.#assignments.filter((one) => one.section === section);
  }

  /** Returns undefined for an invalid value. */
  #read(section: string, key: string, value: string): unknown {
    return findKey(section, key)?.type.read(value, {
      unit: this.name,
      key,
      report: () => undefined,
      expand: (text) => this.expand(text),
    });
  }
}

/** Maps a legacy key name, such as PropagateReloadTo=, to the current one. */
function withPresentName(given: Given): Given {
  const { section, key } = given;
  const { renamed = key, type } = findKey(section, key) ?? {};
  const isSame = renamed !== key && findKey(section, renamed)?.type === type;
  return isSame ? { section, key: renamed, value: given.value } : given;
}

/** Whether the values of two keys pile up in one list, such as those of OnCalendar= and OnBootSec=. */
function sharesList(section: string, one: string, other: string): boolean {
  return listOf(section, one) === listOf(section, other);
}

function listOf(section: string, key: string): string {
  const [conditions] = (section === "Unit" && /^(?:Condition|Assert)/.exec(key)) || [];
  return conditions ?? findKey(section, key)?.renamed ?? key;
}

/** Returns undefined for an invalid value, so that it is ignored. */
function parsed<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}
