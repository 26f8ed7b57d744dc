import { isValidUnitName, tryParseUnitName } from "../names/unit-name.js";
import { isQuadletName } from "../quadlet/load.js";
import type { AssignmentNode, UnitFile } from "../syntax/tree.js";
import type { Span } from "../types.js";
import { expandSpecifiers } from "../values/specifiers.js";
import { takesUnits } from "./completion.js";
import { assignmentAt, specOf } from "./place.js";

/** A reference to a unit or Quadlet file. */
export interface UnitReference {
  /** The referenced name, with the referring unit's name specifiers expanded. */
  readonly unit: string;
  readonly span: Span;
}

/**
 * Returns the units and Quadlet files that a file refers to, for "find references".
 *
 * @example
 * ```ts
 * referencesIn("a.service", parseUnitFile("[Unit]\nAfter=b.service\n")).map((one) => one.unit);
 * ```
 */
export function referencesIn(name: string, file: UnitFile): readonly UnitReference[] {
  return file.assignments.flatMap((assignment) => referencesOf(name, assignment));
}

/**
 * Returns the reference at an offset, for "go to definition".
 *
 * @example
 * ```ts
 * referenceAt("a.service", parseUnitFile("[Unit]\nAfter=b.service\n"), 14)?.unit; // "b.service"
 * ```
 */
export function referenceAt(
  name: string,
  file: UnitFile,
  offset: number,
): UnitReference | undefined {
  const assignment = assignmentAt(file, offset);
  if (assignment === undefined) return undefined;
  return referencesOf(name, assignment).find(
    ({ span: { start, end } }) => start.offset <= offset && offset <= end.offset,
  );
}

/** Quadlet keys whose values can embed a file reference, as in `Volume=data.volume:/srv`. */
const QUADLET_KEYS = new Set(["Image", "Mount", "Network", "Pod", "Volume"]);

function referencesOf(name: string, assignment: AssignmentNode): readonly UnitReference[] {
  const type = specOf(name, assignment)?.type.name;
  const isQuadlets = isQuadletName(name) && QUADLET_KEYS.has(assignment.key);
  if (type === undefined || !(takesUnits(type) || isQuadlets)) return [];
  const words = assignment.value.matchAll(isQuadlets ? /[^\s"'=:,]+/g : /[^\s"'=]+/g);
  return Array.from(words, ({ 0: word, index }) => ({
    unit: withoutSpecifiers(name, word),
    span: assignment.spanInValue(index, word.length),
  })).filter(({ unit }) => isValidUnitName(unit) || isQuadletName(unit));
}

function withoutSpecifiers(name: string, word: string): string {
  const own = word.includes("%") ? tryParseUnitName(name) : undefined;
  return own === undefined ? word : expandSpecifiers(word, own).text;
}
