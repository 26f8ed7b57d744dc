import type { Severity, UnitName } from "../types.js";
import type { IsPlain } from "./plain.js";

/**
 * A problem in a value. `index` and `length` refer to the joined value; the default is all of it.
 */
export interface ValueProblem {
  /** "bad-value" by default. */
  readonly code?: string;
  /** Default "warning": systemd ignores the assignment and continues. */
  readonly severity?: Severity;
  readonly message: string;
  readonly hint?: string;
  /** The corrected text, if it is unambiguous. */
  readonly replacement?: string;
  readonly index?: number;
  readonly length?: number;
}

/** Options for expanding specifiers in part of a value. */
export interface ExpandOptions {
  /** The part's index in the value, for diagnostics. */
  readonly index?: number;
  readonly length?: number;
  /** The allowed specifier letters. Default: all. */
  readonly allowed?: string;
  /** The severity for disallowed specifiers. Default "warning"; "none" keeps them as text. */
  readonly severity?: Severity | "none";
}

/** The context in which a value type reads one value. */
export interface ValueContext {
  readonly unit: UnitName;
  readonly key: string;
  report(problem: ValueProblem): undefined;
  /** Expands specifiers. Reports unknown ones and returns undefined. */
  expand(text: string, options?: ExpandOptions): string | undefined;
}

/** A value type: how values are parsed, validated, described and completed. */
export interface ValueType<T> {
  /** The display name, such as "boolean", "time span" or "unit names". */
  readonly name: string;
  /** The effect of an empty value: it resets the key, is rejected, or is read normally. */
  readonly empty: "reset" | "refuse" | "read";
  /** Assignments accumulate. For other types, the last valid one wins. */
  readonly list: boolean;
  /** The allowed words, if there are few. Used for hints and completion. */
  readonly words?: readonly string[];
  /** The allowed words, if there are too many for hints. Used for completion. */
  readonly names?: Iterable<string>;
  /** `words` includes `yes` and `no`, and any other boolean spelling is accepted too. */
  readonly boolean?: true;
  /** Only whitespace separates words; a comma is part of a word. */
  readonly spaced?: true;
  /** `read` returns the value unchanged. */
  readonly isVerbatim?: boolean;
  /** The value is free text, so ` # ` is not reported as an inline comment. */
  readonly prose?: boolean;
  /**
   * A fast check. True guarantees that `read` succeeds without diagnostics and that there is no
   * inline comment. Such values are parsed only on demand.
   */
  readonly isPlain?: IsPlain;
  /**
   * Parses a value. Returns undefined after reporting a problem; the assignment is then ignored.
   */
  read(value: string, context: ValueContext): T | undefined;
  /**
   * Merges one more assignment into the key's value, for lists that do not simply accumulate.
   * Returning undefined resets the key.
   */
  join?(before: T | undefined, next: T): T | undefined;
}

/** A key of a section. */
export interface KeySpec {
  readonly type: ValueType<unknown>;
  /** The current name (`Key` or `Section.Key`) of which this key is an old spelling. */
  readonly renamed?: string;
  /** Two keys that this one sets at once. */
  readonly sets?: readonly [string, string];
  /** The deprecation notice. The replacement is given here or in `renamed`. */
  readonly deprecated?: string;
  /** systemd also warns about this key. */
  readonly warns?: true;
  /** systemd knows it, and ignores it with a warning. */
  readonly removed?: true;
}

/** The keys of a section by name. */
export type KeyTable = Readonly<Record<string, KeySpec>>;

/** A table row for each of the names. */
export function keys(type: ValueType<unknown>, names: string): KeyTable {
  return Object.fromEntries(
    names
      .trim()
      .split(/\s+/)
      .map((name) => [name, { type }]),
  );
}

/** Rows for older spellings: `"Old=New Older=New"`. */
export function renamed(type: ValueType<unknown>, pairs: string): KeyTable {
  const rows = pairs
    .trim()
    .split(/\s+/)
    .map((pair) => pair.split("=") as [string, string]);
  return Object.fromEntries(
    rows.map(([old, now]) => {
      const shown = now.includes(".")
        ? `${now.split(".")[1]}= in [${now.split(".")[0]}]`
        : `${now}=`;
      return [old, { type, renamed: now, deprecated: `Use ${shown} instead.` }];
    }),
  );
}

/** Builds rows for keys that systemd still accepts, with a warning. */
export function discouraged(type: ValueType<unknown>, names: string, hint: string): KeyTable {
  const rows = names.trim().split(/\s+/);
  return Object.fromEntries(rows.map((name) => [name, { type, deprecated: hint, warns: true }]));
}

/** A row that systemd knows, and ignores with a warning. */
export function removed(name: string, hint: string): KeyTable {
  return { [name]: { type: GONE, removed: true, deprecated: hint } };
}

const GONE: ValueType<string> = {
  name: "ignored value",
  empty: "read",
  list: false,
  read: (value) => value,
};
