import type { KeySpec } from "../keys/value-type.js";
import { tryParseUnitName } from "../names/unit-name.js";
import type { UnitFile } from "../syntax/tree.js";
import { describeKey } from "./key-docs.js";
import { assignmentAt, sectionAt, specOf, tableOf, wordAt } from "./place.js";
import { SPECIFIER_DOCS, specifierAt } from "./specifiers.js";

/** A completion candidate. */
export interface Completion {
  readonly kind: "section" | "key" | "value" | "unit" | "specifier";
  readonly label: string;
  /** The text that replaces the offsets from `start` to `end`. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** A one-line description. */
  readonly detail?: string;
  readonly deprecated?: true;
}

/**
 * Returns the completions at an offset: sections after `[`, keys, a key's allowed values, names
 * from `units` for keys that take units, and specifiers after `%`.
 *
 * @example
 * ```ts
 * completionsAt("a.service", parseUnitFile("[Service]\nRest"), 14, []).map((one) => one.label);
 * ```
 */
export function completionsAt(
  name: string,
  file: UnitFile,
  offset: number,
  units: Iterable<string>,
): readonly Completion[] {
  const begun = assignmentAt(file, offset);
  if (begun !== undefined && offset > begun.keyEnd) {
    // This also covers continuation lines.
    const spec = specOf(name, begun);
    if (spec === undefined) return [];
    const specifier = specifierAt(file.text, begun.valueStart, offset - 1);
    if (specifier?.start === offset - 1) return specifiers(offset);
    return values(spec, file.text, offset, units);
  }
  const lineStart = file.text.lastIndexOf("\n", offset - 1) + 1;
  const before = file.text.slice(lineStart, offset).trimStart();
  if (/^[#;]/.test(before)) return [];
  const start = offset - before.length;
  if (before.startsWith("[")) return sections(name, start, lineEnd(file.text, offset));
  const section = sectionAt(file, lineStart);
  if (section === undefined) return [];
  const equals = before.indexOf("=");
  if (equals === -1) return keysOf(name, section, start, file.text, offset);
  const spec = tableOf(name).key(section, before.slice(0, equals).trim());
  return spec === undefined ? [] : values(spec, file.text, offset, units);
}

function lineEnd(text: string, from: number): number {
  const end = text.indexOf("\n", from);
  return end === -1 ? text.length : end;
}

function sections(name: string, start: number, end: number): Completion[] {
  const table = tableOf(name);
  const type = tryParseUnitName(name)?.type;
  return table.names
    .filter((section) => {
      const types = table.section(section)?.types;
      return types === undefined || type === undefined || types.includes(type);
    })
    .map((section) => ({ kind: "section", label: section, text: `[${section}]`, start, end }));
}

function keysOf(
  name: string,
  section: string,
  start: number,
  text: string,
  offset: number,
): Completion[] {
  const { end } = wordAt(text, offset);
  const equals = /^[ \t]*=/.test(text.slice(end)) ? "" : "=";
  return [...(tableOf(name).rows(section)?.keys ?? [])].map(([key, { spec }]) => ({
    kind: "key",
    label: key,
    text: `${key}${equals}`,
    start,
    end,
    detail: spec.deprecated ?? describeKey(section, key) ?? spec.type.name,
    ...(spec.deprecated === undefined ? {} : { deprecated: true }),
  }));
}

function specifiers(offset: number): Completion[] {
  return Array.from(SPECIFIER_DOCS, ([letter, detail]) => {
    const text = `%${letter}`;
    return { kind: "specifier", label: text, text, start: offset - 1, end: offset, detail };
  });
}

function values(
  { type }: KeySpec,
  text: string,
  offset: number,
  units: Iterable<string>,
): Completion[] {
  const word = wordAt(text, offset);
  const { end } = word;
  // A ~ in front of a list is not part of its first word.
  const start = type.spaced === true && word.text.startsWith("~") ? word.start + 1 : word.start;
  const words = [...(type.words ?? type.names ?? [])].map(
    (word): Completion => ({ kind: "value", label: word, text: word, start, end }),
  );
  if (!takesUnits(type.name)) return words;
  const names = [...units].map(
    (unit): Completion => ({ kind: "unit", label: unit, text: unit, start, end }),
  );
  return [...words, ...names];
}

/** True for the types whose values are names of units. */
export function takesUnits(typeName: string): boolean {
  return /\bunit( or quadlet)? names?$|^(service|slice|sockets)$/.test(typeName);
}
