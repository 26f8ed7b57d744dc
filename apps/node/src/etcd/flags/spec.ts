/** How a flag's value is given. */
export type FlagKind = "string" | "bool" | "int" | "signed" | "duration";

/** One of etcd's flags and what becomes of it here. */
export interface FlagSpec {
  readonly kind: FlagKind;
  /** "yes": it does what it does in etcd. "ignored": harmless here. "refused": leaving it out would mislead. */
  readonly taken: "yes" | "ignored" | "refused";
  /** What it does; of one that is not taken why not, and what to do instead. */
  readonly help: string;
  /** What it is without being given, as `--help` shows it. */
  readonly initial: string;
  /** Values that ask for nothing, so that they pass without a refusal or a warning. */
  readonly harmless?: readonly string[];
  /** The flag that this is an older name of. */
  readonly newName?: string;
  /** True where an empty value says something; else it is as none. */
  readonly emptyCounts?: boolean;
}

/** Flags without those that were given empty: as in etcd's variables and files, they are as not given. */
export function withoutEmpty<Name extends string>(
  flags: Readonly<Partial<Record<Name, string>>>,
  specs?: Readonly<Record<Name, FlagSpec>>,
): Partial<Record<Name, string>> {
  const given = Object.entries<string | undefined>(flags).filter(
    ([name, value]) => value !== "" || specs?.[name as Name].emptyCounts === true,
  );
  return Object.fromEntries(given) as Partial<Record<Name, string>>;
}

export const yes = (kind: FlagKind, initial: string, help: string): FlagSpec => ({
  kind,
  taken: "yes",
  help,
  initial,
});

export const ignored = (
  kind: FlagKind,
  help: string,
  harmless: readonly string[] = [],
): FlagSpec => ({
  kind,
  taken: "ignored",
  help,
  initial: "",
  harmless,
});

export const refused = (
  kind: FlagKind,
  help: string,
  harmless: readonly string[] = [],
): FlagSpec => ({ kind, taken: "refused", help, initial: "", harmless });

/** An older name of a flag that is taken. */
export const renamed = (kind: FlagKind, newName: string): FlagSpec => ({
  kind,
  taken: "yes",
  help: `Alias of --${newName}.`,
  initial: "",
  newName,
});

export { isBoolean, isTrue, UsageError } from "../../config/flag-values.js";

/** A number that is 0 to say "the default", as etcd takes some; undefined for that, too. */
export function aboveZero(value: string | undefined): number | undefined {
  return Number(value ?? 0) > 0 ? Number(value) : undefined;
}
