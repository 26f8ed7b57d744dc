import { allInClass, endOf, isOf } from "../syntax/character-classes.js";
import { BEYOND, beginsWith, type CharacterCodes } from "../syntax/character-codes.js";
import {
  APOSTROPHE,
  ARGUMENT,
  AT,
  BACKSLASH,
  BAR,
  BRACE,
  COMMA,
  DIGIT,
  DOLLAR,
  DOT,
  EXCLAMATION,
  LETTER,
  MINUS,
  NAME,
  PART,
  PERCENT,
  PLUS,
  QUOTE,
  SCRIPT,
  SEMICOLON,
  SLASH,
  SPACE,
  STAR,
  TEXT,
  UNDERSCORE,
  ZERO,
} from "../syntax/characters.js";
import { WordTable } from "../syntax/word-table.js";
import { UNIT_TYPES, type UnitType } from "../types.js";
import { SHELL_BUILTINS } from "../values/shell-syntax.js";

/**
 * A fast check for simple values. True guarantees that the type's `read` would report nothing. It
 * reads only the character codes from `from` to `to`, without copying the value. If it returns
 * false, `read` decides.
 */
export type IsPlain = (
  codes: CharacterCodes,
  from: number,
  to: number,
  specifiers?: Specifiers,
) => boolean;

/**
 * The specifier letters that always expand or stay literal, indexed by character code.
 * {@link SIMPLE} marks those that stay literal or expand to letters, digits, `:` and `_`.
 * {@link FOLDER} marks those that expand to a directory.
 */
export type Specifiers = Uint8Array;

export const SIMPLE = 2;
export const FOLDER = 3;

/**
 * The slot after the letters in a specifier table. For a unit without an instance, it holds the
 * 1-based position of the unit's type in {@link UNIT_TYPES}.
 */
export const OWN_TYPE: number = BEYOND + 1;

function specifiers(letters: string, simple = "", folders = ""): Specifiers {
  const table = new Uint8Array(OWN_TYPE + 1);
  for (const letter of letters) table[letter.charCodeAt(0)] = 1;
  for (const letter of simple) table[letter.charCodeAt(0)] = SIMPLE;
  for (const letter of folders) table[letter.charCodeAt(0)] = FOLDER;
  return table;
}

/** Specifiers that every unit has a value for. */
const ALWAYS: Specifiers = specifiers("nNpj%");
/** Machine specifiers. %M is omitted because it is nearly always meant as date(1)'s minute. */
const OF_MACHINE = "aAbBgGHlmoqsuUvwW";
const FOLDERS = "CEhLStTV";

/** Builds a table for an unknown machine, whose specifiers stay unexpanded. */
function onAnyMachine(letters: string, simple = ""): Specifiers {
  return specifiers(`nNpj%${letters}`, OF_MACHINE + simple, FOLDERS);
}

export const ON_ANY_MACHINE: Specifiers = onAnyMachine("i");
/** The tables for units without an instance, by unit type. */
export const WITHOUT_INSTANCE: ReadonlyMap<UnitType, Specifiers> = new Map(
  UNIT_TYPES.map((type, index) => {
    const table = onAnyMachine("");
    table[OWN_TYPE] = index + 1;
    return [type, table];
  }),
);
/** The table for instances whose names have no special characters. */
export const OF_ANY_INSTANCE: Specifiers = onAnyMachine("fJP", "iI");

/**
 * Skips a known specifier, or a quoted string with no escape other than `\\`, and returns the
 * position after it. Returns -1 if the full parser is needed: for example after a `+`, which starts
 * a date(1) format, or if the quotes contain shell syntax. `variables` allows variable references,
 * as in commands.
 */
export function skipPlain(
  codes: CharacterCodes,
  at: number,
  to: number,
  known: Specifiers = ALWAYS,
  variables = false,
): number {
  const code = codes[at]!;
  if (codes[at - 1] === PLUS) return -1;
  if (code === PERCENT) return at + 1 < to && known[codes[at + 1]!] !== 0 ? at + 2 : -1;
  if (code !== QUOTE && code !== APOSTROPHE) return -1;
  // After `-c`, a shell expands everything except ${NAME}, but including $${NAME}.
  const isScript = beginsWith(" -c ", codes, at - 4, at);
  for (let next = at + 1; next < to; next++) {
    const inner = codes[next]!;
    if (inner === code) return next + 1;
    if (inner < SPACE || (inner === BACKSLASH && codes[++next] !== BACKSLASH)) return -1;
    if (isScript && inner === DOLLAR && codes[next + 1] === DOLLAR) next++;
    else if (variables && !isScript && (inner === STAR || isVariable(codes, next, to))) continue;
    else if (isOf(inner, SCRIPT) && (!isScript || codes[next + 1] === BRACE)) return -1;
    if (inner !== PERCENT) continue;
    if (codes[next - 1] === PLUS || codes[next - 2] === PLUS) return -1;
    if (known[codes[++next]!] === 0) return -1;
  }
  return -1;
}

/** True at `${`, or at a `$NAME` that is the entire content of a quoted word. */
function isVariable(codes: CharacterCodes, from: number, to: number): boolean {
  if (codes[from] !== DOLLAR || codes[from + 1] === BRACE) return codes[from] === DOLLAR;
  const quote = codes[from - 1];
  if ((quote !== QUOTE && quote !== APOSTROPHE) || codes[from - 2] !== SPACE) return false;
  const end = nameEnd(codes, from + 1, to);
  return codes[end] === quote && (end + 1 === to || codes[end + 1] === SPACE);
}

/** Free text. A `;` directly after a word does not look like a comment. */
export const isPlainText: IsPlain = (codes, from, to, known) => {
  if (allInClass(codes, from, to, TEXT)) return true;
  for (let at = from; at < to; at++) {
    if (isOf(codes[at]!, TEXT) || (codes[at] === SEMICOLON && codes[at - 1]! > SPACE)) continue;
    if (codes[at] !== PERCENT || skipPlain(codes, at, to, known) === -1) return false;
    at++;
  }
  return true;
};

const COMMAND_LENGTH_MAX = 4095;
const isBuiltin = isPlainWord(SHELL_BUILTINS);

/**
 * One command, as an absolute path or a bare name, optionally prefixed with `-` or `@` and then
 * `+`, `!` or `!!`. Its arguments may have quotes and specifiers.
 */
export const isPlainCommand: IsPlain = (codes, from, to, known) => {
  const hasName = codes[from] === AT;
  let at = hasName || codes[from] === MINUS ? from + 1 : from;
  if (codes[at] === PLUS || codes[at] === EXCLAMATION) at++;
  if (codes[at - 1] === EXCLAMATION && codes[at] === EXCLAMATION) at++;
  if (to - from > COMMAND_LENGTH_MAX || at >= to) return false;
  const isWhole = codes[at] === SLASH;
  if (!isWhole && !isOf(codes[at]!, LETTER)) return false;
  const of = isWhole ? PART : NAME;
  const start = at;
  let step = 0;
  do {
    at = endOf(codes, at + step, to, of);
    step = codes[at] === DOT ? 1 : isSimple(codes, at, known) ? 2 : 0;
  } while (at < to && step > 0);
  if (codes[at - 1] === SLASH || (at < to && codes[at] !== SPACE)) return false;
  if (hasName && (at >= to || !isOf(codes[at + 1]!, LETTER))) return false;
  if (!isWhole && isBuiltin(codes, start, at)) return false;
  if (allInClass(codes, at, to, ARGUMENT)) return true;
  while (at < to) {
    // A glob in a path needs the full check, since its author may expect a shell to expand it.
    if (isOf(codes[at]!, ARGUMENT) || (codes[at] === STAR && codes[at - 1] === SPACE)) at++;
    else if (codes[at] === DOLLAR) at = skipVariable(codes, at, to);
    else at = skipPlain(codes, at, to, known, true);
    if (at === -1) return false;
  }
  return true;
};

/** True at a specifier that can be treated like a letter. See {@link SIMPLE}. */
function isSimple(codes: CharacterCodes, at: number, known: Specifiers = ALWAYS): boolean {
  return codes[at] === PERCENT && known[codes[at + 1]!] === SIMPLE;
}

/**
 * Skips a `$NAME` that is a whole word, or the `${` of a reference anywhere. Otherwise returns -1.
 */
function skipVariable(codes: CharacterCodes, from: number, to: number): number {
  if (codes[from + 1] === BRACE) return from + 2;
  const end = nameEnd(codes, from + 1, to);
  return codes[from - 1] === SPACE && (end === to || codes[end] === SPACE) ? end : -1;
}

/** Returns the end of the variable name that starts at `from`. */
function nameEnd(codes: CharacterCodes, from: number, to: number): number {
  let at = from;
  while (at < to && (isOf(codes[at]!, NAME) || codes[at] === UNDERSCORE)) at++;
  return at;
}

/**
 * An absolute path without whitespace or `..`. A specifier that is not simple could expand to dots,
 * so it must be next to a letter, or be followed by a dot and a letter.
 */
export const isPlainPath: IsPlain = (codes, from, to, known) =>
  isPath(codes, from, to, known, false);

/** Like {@link isPlainPath}, but allows globs. */
export const isPlainPattern: IsPlain = (codes, from, to, known) =>
  isPath(codes, from, to, known, true);

function isPath(
  codes: CharacterCodes,
  from: number,
  to: number,
  known: Specifiers = ALWAYS,
  isPattern: boolean,
): boolean {
  if (from >= to) return false;
  const isInFolder = codes[from] === PERCENT && known[codes[from + 1]!] === FOLDER;
  if (codes[isInFolder ? from + 2 : from] !== SLASH) return false;
  for (let at = isInFolder ? from + 3 : from + 1; at < to; at++) {
    at = endOf(codes, at, to, PART);
    if (at === to) return true;
    const code = codes[at]!;
    if (code === DOT) {
      if (codes[at - 1] === DOT) return false;
      continue;
    }
    if (isPattern && (code === STAR || code === COMMA)) continue;
    if (code !== PERCENT || skipPlain(codes, at, to, known) === -1) return false;
    const next = codes[at + 2] === DOT ? at + 3 : at + 2;
    const isNamed = isOf(codes[at - 1]!, LETTER) || (next < to && isOf(codes[next]!, LETTER));
    if (!isNamed && known[codes[at + 1]!]! < SIMPLE) return false;
    at++;
  }
  return true;
}

/** A path with an optional `-` (may be missing) prefix. */
export const isPlainOptionalPath: IsPlain = (codes, from, to, known) =>
  isPlainPath(codes, codes[from] === MINUS ? from + 1 : from, to, known);

/** A pattern, or one with `-` in front. */
export const isPlainOptionalPattern: IsPlain = (codes, from, to, known) =>
  isPlainPattern(codes, codes[from] === MINUS ? from + 1 : from, to, known);

/** A path with optional `|` (triggering condition) and `!` (negation) prefixes. */
export const isPlainPathCondition: IsPlain = (codes, from, to, known) => {
  const at = codes[from] === BAR ? from + 1 : from;
  return isPlainPath(codes, codes[at] === EXCLAMATION ? at + 1 : at, to, known);
};

/** Three or four octal digits, or five with a zero in front. */
export const isPlainMode: IsPlain = (codes, from, to) => {
  for (let at = from; at < to; at++) {
    if (codes[at]! < ZERO || codes[at]! > ZERO + 7) return false;
  }
  const length = to - from;
  return length === 3 || length === 4 || (length === 5 && codes[from] === ZERO);
};

/** Returns the end of a number of at most nine digits without a leading zero, or -1. */
function digitsEnd(codes: CharacterCodes, from: number, to: number): number {
  let at = from;
  while (at < to && isOf(codes[at]!, DIGIT)) at++;
  const length = at - from;
  const isNumber = length > 0 && length < 10 && (length === 1 || codes[from] !== ZERO);
  return isNumber ? at : -1;
}

/** A decimal number within bounds. */
export function isPlainNumber(min: number, max: number): IsPlain {
  return (codes, from, to) => {
    const start = codes[from] === MINUS ? from + 1 : from;
    if (digitsEnd(codes, start, to) !== to) return false;
    let number = 0;
    for (let at = start; at < to; at++) number = number * 10 + codes[at]! - ZERO;
    return start === from ? number >= min && number <= max : -number >= min && -number <= max;
  };
}

const SIZE_UNITS = [..."KMG"].map((unit) => unit.charCodeAt(0));

/** A positive size, with an optional K, M or G suffix. */
export const isPlainSize: IsPlain = (codes, from, to) => {
  const end = digitsEnd(codes, from, to);
  if (end === -1 || codes[from] === ZERO) return false;
  return end === to || (end + 1 === to && SIZE_UNITS.includes(codes[end]!));
};

/** A number, or `infinity`. */
export const isPlainCount: IsPlain = (codes, from, to) =>
  digitsEnd(codes, from, to) === to || isInfinity(codes, from, to);

/** A number over 0, or `infinity`. */
export const isPlainLimit: IsPlain = (codes, from, to) =>
  (digitsEnd(codes, from, to) === to && codes[from] !== ZERO) || isInfinity(codes, from, to);

const isInfinity = isPlainWord(["infinity"]);

const isUnit = isPlainWord(
  "s min h ms d m sec us w second seconds minute minutes hour hours day days".split(" "),
);

/** A number with an optional time unit, or `infinity`. */
export const isPlainSpan: IsPlain = (codes, from, to) => {
  const end = digitsEnd(codes, from, to);
  if (end === -1) return isInfinity(codes, from, to);
  return end === to || isUnit(codes, codes[end] === SPACE ? end + 1 : end, to);
};

/** One of a few words. */
export function isPlainWord(words: readonly string[] | ReadonlySet<string>): IsPlain {
  // Most keys are never used, and the tables of all would slow every program's start.
  let table: WordTable | undefined;
  return (codes, from, to) => {
    table ??= new WordTable(words);
    return table.has(codes, from, to);
  };
}
