import { byPosition } from "../diagnostics.js";
import {
  type IsPlain,
  OF_ANY_INSTANCE,
  ON_ANY_MACHINE,
  type Specifiers,
  WITHOUT_INSTANCE,
} from "../keys/plain.js";
import type { KeyRow, SectionRows, SectionTable } from "../keys/section-table.js";
import { UNIT_SECTIONS } from "../keys/sections.js";
import type { KeySpec, ValueProblem, ValueType } from "../keys/value-type.js";
import {
  type CharacterCodes,
  characterCodes,
  ownCharacterCodes,
} from "../syntax/character-codes.js";
import type { AssignmentNode, SectionNode, UnitFile } from "../syntax/tree.js";
import type { Diagnostic, MachineSpecifiers, Span, UnitName } from "../types.js";
import { findInlineComment } from "./inline-comment.js";
import { findLookalike } from "./lookalike.js";
import { ReadingContext } from "./reading-context.js";
import { findSwallowedLine } from "./swallowed-line.js";
import { unknownKey, unknownSection } from "./unknown-names.js";

/** Parsed values by section and key: `{ Service: { Nice: 5, ExecStart: […] } }`. */
export type SettingsBySection = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

const NONE: readonly never[] = [];

/**
 * The assignments of a unit's files, resolved against the key table. The constructor validates them
 * and collects diagnostics. Values that pass their type's `isPlain` check are parsed lazily.
 */
export class Settings {
  readonly diagnostics: Diagnostic[] = [];
  readonly #table: SectionTable;
  readonly #files: readonly UnitFile[];
  /** The file being read. */
  #file: UnitFile;
  readonly #unit: UnitName;
  readonly #machine: MachineSpecifiers | undefined;
  /** The specifiers that the `isPlain` checks may accept. */
  readonly #specifiers: Specifiers | undefined;
  /** The name in diagnostics for a file without one. */
  readonly #label: string;
  /** Created on first use. Most files have only plain values and are checked without it. */
  #context: ReadingContext | undefined;
  /**
   * The valid assignments in order, parallel to `#rows`. A unit has about a dozen, so a linear scan
   * is cheaper than indexing them by key.
   */
  readonly #assignments: AssignmentNode[] = [];
  #lastLookup = 0;
  readonly #rows: KeyRow[] = [];
  /** The union of the slot bits of `#rows`. */
  #filled = 0;
  readonly #sections: string[] = [];
  /** The parsed values that are not plain. Plain values are parsed on demand. */
  #values: Map<AssignmentNode, unknown> | undefined;

  constructor(
    files: readonly UnitFile[],
    unit: UnitName,
    machine: MachineSpecifiers | undefined,
    table: SectionTable = UNIT_SECTIONS,
    label: string = unit.name,
  ) {
    this.#table = table;
    this.#label = label;
    this.#files = files;
    this.#file = files[0]!;
    this.#unit = unit;
    this.#machine = machine;
    this.#specifiers = specifiersOf(unit, machine);
    for (const file of files) {
      this.#file = file;
      const codes = characterCodes(file.text);
      if (file.diagnostics.length > 0) this.diagnostics.push(...file.diagnostics);
      let rows: SectionRows | undefined;
      for (const node of file.nodes) {
        if (node.kind === "section") rows = this.#checkSection(node);
        else if (node.kind === "assignment" && rows !== undefined) this.#check(node, rows, codes);
      }
    }
  }

  /** True if all values are plain, which implies that there are no percentages. */
  get isPlain(): boolean {
    return this.#values === undefined;
  }

  /** Returns the diagnostics, sorted by file and position. */
  sorted(): Diagnostic[] {
    if (this.diagnostics.length < 2) return this.diagnostics;
    const rank = new Map(this.#files.map((file, index) => [this.#nameOf(file), index]));
    const rankOf = (one: Diagnostic): number => rank.get(one.file) ?? 0;
    return this.diagnostics.toSorted((a, b) => rankOf(a) - rankOf(b) || byPosition(a, b));
  }

  #nameOf({ file }: UnitFile): string {
    return file === "" ? this.#label : file;
  }

  /** True where a file has such a section. */
  has(section: string): boolean {
    return this.#sections.includes(section);
  }

  /** True if a reported error may explain why the key has no value. */
  isBroken(section: string, key: string): boolean {
    const hasError = (found: readonly Diagnostic[]): boolean =>
      found.some(({ severity }) => severity === "error");
    if (!hasError(this.diagnostics)) return false;
    return this.#files.some(
      ({ diagnostics, assignments }) =>
        hasError(diagnostics) ||
        assignments.some((one) => one.section === section && one.key === key && !one.isEmpty),
    );
  }

  /** True if the key has a valid value that was not reset. */
  fills(section: string, key: string): boolean {
    return this.#last(section, key) !== -1;
  }

  /** Returns the keys, as written, that contributed to a slot that several keys share. */
  writtenAs(section: string, key: string): readonly string[] {
    return this.#find(section, key).map((at) => this.#assignments[at]!.key);
  }

  /** The keys of a section that were set. */
  names(section: string): readonly string[] {
    const slots = this.#rows.map(({ slot }) => slot).filter((slot) => slot.section === section);
    return [...new Set(slots.map(({ key }) => key))];
  }

  /** Returns the last valid value of a single-valued key. */
  last<T>(type: ValueType<T>, section: string, key: string): T | undefined {
    const found = this.#last(section, key);
    return found === -1 ? undefined : this.#valueOf(type, found);
  }

  /** Returns the value of each effective assignment of a key, in order. */
  every<T>(type: ValueType<T>, section: string, key: string): readonly T[] {
    return this.#find(section, key).map((one) => this.#valueOf(type, one));
  }

  /** The values of a list key. */
  list<T>(type: ValueType<readonly T[]>, section: string, key: string): readonly T[] {
    const found = this.#find(section, key);
    if (found.length < 2) return found.length === 0 ? NONE : this.#valueOf(type, found[0]!);
    return found.flatMap((one) => this.#valueOf(type, one));
  }

  /** Returns all effective values, by section and key. */
  all(): SettingsBySection {
    const found: Record<string, Record<string, unknown>> = {};
    for (const [at, { spec, slot, second, isCleared }] of this.#rows.entries()) {
      const assignment = this.#assignments[at]!;
      const isReset = assignment.isEmpty && isCleared;
      const read = isReset ? undefined : this.#valueOf(spec.type, at);
      for (const { section, key } of second === undefined ? [slot] : [slot, second]) {
        found[section] ??= {};
        const values = found[section];
        const before = values[key];
        const { join } = spec.type;
        const value = isReset || join === undefined ? read : join(before, read);
        if (value === undefined) delete values[key];
        else if (!spec.type.list || join !== undefined) values[key] = value;
        else if (Array.isArray(before)) before.push(...(value as unknown[]));
        else values[key] = [...(value as unknown[])];
      }
    }
    return found;
  }

  /** Counts a key's commands. A plain value is always one command. */
  commands(section: string, key: string): number {
    const slot = this.#table.slot(section, key);
    if (slot === undefined || (this.#filled & slot.bit) === 0) return 0;
    let sum = 0;
    for (let at = 0; at < this.#rows.length; at++) {
      if (this.#rows[at]!.slot !== slot) continue;
      const assignment = this.#assignments[at]!;
      const commands = this.#values?.get(assignment) as readonly unknown[] | undefined;
      sum = assignment.isEmpty ? 0 : sum + (commands?.length ?? 1);
    }
    return sum;
  }

  /**
   * Reports a unit-level problem at the first of the keys `at` that is set, or else at the section
   * header or the start of the file.
   */
  reportProblem(problem: ValueProblem & { code: string }, at: readonly string[]): void {
    const found = at
      .map((name) => name.split(".") as [string, string])
      .map(([section, key]) => this.#assignments[this.#last(section, key)])
      .find((one) => one !== undefined);
    const home = this.#files.find(
      (file) => found !== undefined && file.assignments.includes(found),
    );
    this.#file = home ?? this.#files[0]!;
    const section = this.#file.sections.find((one) => at[0]?.startsWith(`${one.name}.`));
    const start = this.#file.position(0);
    const span = found?.keySpan ?? section?.span ?? { start, end: start };
    this.#report(problem, span);
  }

  /** Reports a problem at the key of one line. */
  reportProblemAt(problem: ValueProblem, file: UnitFile, line: AssignmentNode): void {
    this.#file = file;
    this.#report(problem, line.keySpan);
  }

  /** Whether the key table has the line's key. */
  knows({ section, key }: AssignmentNode): boolean {
    return this.#table.key(section, key) !== undefined;
  }

  /** Returns the value of one line, or undefined if it is invalid. */
  valueAt(line: AssignmentNode): unknown {
    // Callers go through the lines in order, so the search continues from the last one.
    let at = this.#assignments.indexOf(line, this.#lastLookup);
    if (at === -1) at = this.#assignments.indexOf(line);
    this.#lastLookup = Math.max(0, at);
    return at === -1 ? undefined : this.#valueOf(this.#rows[at]!.type, at);
  }

  /** Returns the index of a key's last effective assignment, or -1. */
  #last(section: string, key: string): number {
    const slot = this.#table.slot(section, key);
    if (slot === undefined || (this.#filled & slot.bit) === 0) return -1;
    for (let at = this.#rows.length - 1; at >= 0; at--) {
      const row = this.#rows[at]!;
      if (row.slot !== slot && row.second !== slot) continue;
      return row.isCleared && this.#assignments[at]!.isEmpty ? -1 : at;
    }
    return -1;
  }

  /** Returns the indexes of a key's effective assignments. */
  #find(section: string, key: string): readonly number[] {
    const slot = this.#table.slot(section, key);
    if (slot === undefined || (this.#filled & slot.bit) === 0) return NONE;
    let found: number[] | undefined;
    for (let at = 0; at < this.#rows.length; at++) {
      const row = this.#rows[at]!;
      if (row.slot !== slot && row.second !== slot) continue;
      if (row.isCleared && this.#assignments[at]!.isEmpty) found = undefined;
      else if (found === undefined) found = [at];
      else found.push(at);
    }
    return found ?? NONE;
  }

  #valueOf<T>(type: ValueType<T>, at: number): T {
    const assignment = this.#assignments[at]!;
    if (type.isVerbatim === true) return assignment.value as T;
    const known = this.#values?.get(assignment);
    if (known !== undefined) return known as T;
    const own = this.#rows[at]!.type;
    // Variants of a type share `read` and differ only in `isPlain`.
    if (own !== type && own.read !== type.read)
      throw new Error(`${assignment.key} is not a ${type.name} key`);
    const value = type.read(assignment.value, this.#contextOf(assignment, type));
    if (value === undefined) throw new Error(`${assignment.key}=${assignment.value} is not plain`);
    return value;
  }

  #contextOf(assignment: AssignmentNode, type: ValueType<unknown>): ReadingContext {
    this.#context ??= new ReadingContext(this.#unit, this.#machine, (problem, span) =>
      this.#report(problem, span),
    );
    this.#context.assignment = assignment;
    this.#context.isSpaced = type.spaced === true;
    this.#context.file = this.#file.file;
    return this.#context;
  }

  /** Checks a section header and returns its keys, or undefined if systemd ignores the section. */
  #checkSection(section: SectionNode): SectionRows | undefined {
    // `section.span` is computed lazily, so access it only to report a problem.
    const { name } = section;
    this.#sections.push(name);
    const found = this.#table.rows(name);
    if (found === undefined) {
      const problem = unknownSection(this.#table, name);
      if (problem !== undefined) this.#report(problem, section.span);
      return undefined;
    }
    const { types } = found.spec;
    if (types === undefined || types.includes(this.#unit.type)) return found;
    const message = `[${name}] is not valid in a ${this.#unit.type} unit; the section is ignored.`;
    const hint = `It belongs in .${types.join(", .")} files.`;
    this.#report({ code: "unknown-section", message, hint }, section.span);
    return undefined;
  }

  #check(assignment: AssignmentNode, rows: SectionRows, codes: CharacterCodes): void {
    const row = rows.rowOf(assignment);
    if (row === undefined) {
      const { section, key } = assignment;
      const problem = unknownKey(this.#table, this.#unit, section, key);
      if (problem !== undefined) this.#report(problem, assignment.keySpan);
      return;
    }
    if (row.isOld) this.#oldKey(assignment, row.spec);
    if (!assignment.isEmpty) {
      if (!this.#passes(assignment, row.isPlain, codes) && !this.#read(assignment, row)) return;
    } else if (!row.isPlainEmpty && !this.#read(assignment, row)) return;
    this.#rows.push(row);
    this.#filled |= row.bits;
    this.#assignments.push(assignment);
  }

  /** True if the value passes the fast check and need not be parsed now. */
  #passes(
    assignment: AssignmentNode,
    isPlain: IsPlain | undefined,
    codes: CharacterCodes,
  ): boolean {
    if (!assignment.isJoined) {
      if (isPlain === undefined) return false;
      return isPlain(codes, assignment.valueStart, assignment.valueEnd, this.#specifiers);
    }
    this.#checkContinuation(assignment);
    const { value } = assignment;
    return isPlain?.(ownCharacterCodes(value), 0, value.length, this.#specifiers) === true;
  }

  /** Parses and stores a value. Returns false if the assignment is ignored. */
  #read(assignment: AssignmentNode, { spec, type }: KeyRow): boolean {
    const { value } = assignment;
    if (spec.removed === true) return false;
    if (value === "" && type.empty === "refuse") {
      const message = `${assignment.key}= needs a value (${type.name}).`;
      this.#report({ message }, assignment.keySpan);
      return false;
    }
    this.#checkComment(assignment, type);
    if (type.prose !== true) this.#checkLookalike(assignment);
    const found = type.read(value, this.#contextOf(assignment, type));
    if (found === undefined) return false;
    this.#values ??= new Map();
    this.#values.set(assignment, found);
    return true;
  }

  #oldKey({ section, key, keySpan }: AssignmentNode, spec: KeySpec): void {
    const state =
      spec.removed === true ? "was removed from systemd and is ignored" : "is deprecated";
    const warns = spec.removed === true || spec.warns === true;
    const severity = warns ? "warning" : "info";
    const message = `${key}= ${state} in [${section}].`;
    const hint = spec.deprecated ?? "";
    this.#report({ code: "deprecated", severity, message, hint }, keySpan);
  }

  #checkComment(assignment: AssignmentNode, type: ValueType<unknown>): void {
    const index = findInlineComment(assignment.value, type.name === "command line");
    if (index === undefined) return;
    const message = "Inline comments are not supported: this text is part of the value.";
    const hint = "Put the comment on a line of its own.";
    const severity = type.prose === true ? "info" : "warning";
    const span = assignment.spanInValue(index, assignment.value.length - index);
    this.#report({ code: "inline-comment", severity, message, hint }, span);
  }

  #checkLookalike(assignment: AssignmentNode): void {
    const found = findLookalike(assignment.value);
    if (found === undefined) return;
    const message = `This Unicode character looks like ${found.plain} but has no special meaning.`;
    const hint =
      "Retype it as ASCII, or quote it if it is intended. Word processors and web pages often substitute it.";
    const span = assignment.spanInValue(found.index, 1);
    this.#report({ code: "lookalike-character", message, hint }, span);
  }

  #checkContinuation(assignment: AssignmentNode): void {
    const line = findSwallowedLine(assignment, this.#file.text, this.#table);
    if (line === undefined) return;
    const message = `${line.text} is part of ${assignment.key}= here: the previous line ends in a backslash.`;
    const hint = "Remove that backslash.";
    const span = { start: this.#file.position(line.start), end: this.#file.position(line.end) };
    this.#report({ code: "swallowed-line", message, hint }, span);
  }

  #report(problem: ValueProblem, span: Span): void {
    const { code = "bad-value", severity = "warning", message, hint, replacement } = problem;
    const file = this.#nameOf(this.#file);
    this.diagnostics.push({
      code,
      severity,
      message,
      file,
      span,
      ...(hint ? { hint } : {}),
      ...(replacement === undefined ? {} : { replacement }),
    });
  }
}

function specifiersOf(
  { instance, prefix, type }: UnitName,
  machine: MachineSpecifiers | undefined,
): Specifiers | undefined {
  if (machine !== undefined) return undefined;
  if (instance === undefined) return WITHOUT_INSTANCE.get(type);
  const isSimple = /^[A-Za-z0-9:_]+$/.test(instance) && !prefix.includes("\\");
  return isSimple ? OF_ANY_INSTANCE : ON_ANY_MACHINE;
}
