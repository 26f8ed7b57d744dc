import { allInClass, endOf, isOf } from "../syntax/character-classes.js";
import { beginsWith, type CharacterCodes } from "../syntax/character-codes.js";
import {
  APOSTROPHE,
  AT,
  BACKSLASH,
  COLON,
  COMMA,
  DIGIT,
  DOLLAR,
  DOT,
  EQUALS,
  HASH,
  LETTER,
  LETTER_I,
  MINUS,
  NAME,
  PERCENT,
  PLUS,
  QUOTE,
  SLASH,
  SPACE,
  STAR,
  TILDE,
  UNDERSCORE,
  WORD,
} from "../syntax/characters.js";
import { UNIT_TYPES } from "../types.js";
import { EXIT_STATUS_NAMES } from "../values/exit-status.js";
import { SIGNAL_NAMES } from "../values/signals.js";
import {
  type IsPlain,
  isPlainNumber,
  isPlainPath,
  isPlainPattern,
  isPlainWord,
  OWN_TYPE,
  SIMPLE,
  skipPlain,
} from "./plain.js";

/** Applies a check to each space-separated word. */
function everyWord(isPlain: IsPlain): IsPlain {
  return (codes, from, to, known) => {
    for (let start = from; start < to;) {
      let end = start;
      while (end < to && codes[end] !== SPACE) end++;
      if (end > start && !isPlain(codes, start, end, known)) return false;
      start = end + 1;
    }
    return true;
  };
}

/** Words from `sets`, after an optional `~` if the list is invertible. */
export function isPlainList(
  sets: readonly ReadonlySet<string>[],
  { isInvertible }: { readonly isInvertible: boolean },
): IsPlain {
  const areKnown = everyWord(isPlainWord(sets.flatMap((set) => [...set])));
  return (codes, from, to) =>
    areKnown(codes, isInvertible && codes[from] === TILDE ? from + 1 : from, to);
}

const isType = isPlainWord(UNIT_TYPES);
const NAME_LENGTH_MAX = 255;

/** Unit names, the most common kind of value. A backslash is an ordinary character in them. */
export const isPlainNames: IsPlain = (codes, from, to, known) => {
  let start = from;
  let dot = from;
  for (let at = from; at <= to; at++) {
    at = endOf(codes, at, to, NAME);
    const code = at < to ? codes[at]! : SPACE;
    if (code === DOT) {
      dot = at;
    } else if (code === SPACE) {
      const isName = dot > start && at - start <= NAME_LENGTH_MAX && isType(codes, dot + 1, at);
      if (!isName && at > start) return false;
      start = at + 1;
      dot = start;
    } else if (code === PERCENT) {
      if (known?.[LETTER_I] !== SIMPLE || at + 1 >= to || codes[at + 1] !== LETTER_I) return false;
      at++;
    } else {
      if ((code !== AT && code !== BACKSLASH) || at === start) return false;
      // Allow `@%i.`, which names the unit's own instance.
      if (code === AT && codes[at + 1] === PERCENT) {
        if (codes[at + 2] !== LETTER_I || codes[at + 3] !== DOT) return false;
        at += 2;
      }
    }
  }
  return true;
};

/** One unit name of the given type, other than a template. */
export function isPlainUnit(type: string): IsPlain {
  const ending = `.${type}`;
  return (codes, from, to, known) =>
    to - from > ending.length &&
    beginsWith(ending, codes, to - ending.length, to) &&
    isPlainNames(codes, from, to, known) &&
    !needsParsing(codes, from, to);
}

/** A specifier may make the name a template, or too long. */
function needsParsing(codes: CharacterCodes, from: number, to: number): boolean {
  for (let at = from; at < to; at++) {
    const code = codes[at];
    if (code === SPACE || code === PERCENT || (code === AT && codes[at + 1] === DOT)) return true;
  }
  return false;
}

/** One unit name, other than a template. */
export const isPlainUnitName: IsPlain = (codes, from, to, known) =>
  isPlainNames(codes, from, to, known) && !needsParsing(codes, from, to);

/** Names of sockets. */
export const arePlainSockets: IsPlain = everyWord(isPlainUnit("socket"));

const ARE_OF_TYPE: readonly IsPlain[] = UNIT_TYPES.map(isPlainUnit);

/** An alias of the unit's own type, if neither name has an instance. */
export const isPlainAlias: IsPlain = (codes, from, to, known) =>
  ARE_OF_TYPE[(known?.[OWN_TYPE] ?? 0) - 1]?.(codes, from, to) === true &&
  !codes.subarray(from, to).includes(AT);

/** Absolute paths. */
export const arePlainPaths: IsPlain = everyWord(isPlainPath);

/** Absolute paths with optional `-` (may be missing) and `+` (under the unit's root) prefixes. */
export const arePlainMarkedPaths: IsPlain = everyWord((codes, from, to, known) => {
  const at = codes[from] === MINUS ? from + 1 : from;
  return isPlainPath(codes, codes[at] === PLUS ? at + 1 : at, to, known);
});

/** Relative directories that have no leading dots and do not start with `private`. */
export const arePlainDirectories: IsPlain = everyWord((codes, from, to, known) => {
  if (!isOf(codes[from]!, LETTER) || beginsWith("private", codes, from, to)) return false;
  let last = 0;
  for (let at = from; at < to; at++) {
    const code = codes[at]!;
    if (code === PERCENT && at + 1 < to && known?.[codes[at + 1]!] === SIMPLE) {
      last = codes[++at]!;
      continue;
    }
    if (code === DOT ? last === DOT || last === SLASH : code !== SLASH && !isOf(code, NAME)) {
      return false;
    }
    if (code === COLON) return false;
    last = code;
  }
  return true;
});

/** A user or group name of letters, digits, underscores and dashes. */
export const isPlainName: IsPlain = (codes, from, to) => {
  if (to - from > 31) return false;
  for (let at = from; at < to; at++) {
    const code = codes[at]!;
    if (isOf(code, LETTER) || code === UNDERSCORE) continue;
    if (at === from || (code !== MINUS && !isOf(code, DIGIT))) return false;
  }
  return true;
};

/** Space-separated user or group names. */
export const arePlainNames: IsPlain = everyWord(isPlainName);

/** A file name that starts with a letter. */
export const isPlainFileName: IsPlain = (codes, from, to) => {
  for (let at = from; at < to; at++) {
    if (codes[at] === COLON || (codes[at] !== DOT && !isOf(codes[at]!, NAME))) return false;
  }
  return isOf(codes[from]!, LETTER) && to - from <= NAME_LENGTH_MAX;
};

/** `NAME=value` or `"NAME=value"`. The value may have quotes and specifiers, but no variables. */
export const isPlainAssignments: IsPlain = (codes, from, to, known) => {
  for (let at = from; at < to; at++) {
    if (codes[at] === SPACE) continue;
    const isQuoted = codes[at] === QUOTE || codes[at] === APOSTROPHE;
    if (!isAssigned(codes, isQuoted ? at + 1 : at, to)) return false;
    while (at < to && codes[at] !== SPACE) {
      if (codes[at] === DOLLAR) return false;
      at = isOf(codes[at]!, WORD) ? at + 1 : skipPlain(codes, at, to, known);
      if (at === -1) return false;
    }
    if (at < to && codes[at - 1] === COMMA) return false;
  }
  return true;
};

/** True if `NAME=` starts at `from`. */
function isAssigned(codes: CharacterCodes, from: number, to: number): boolean {
  const end = variableEnd(codes, from, to);
  return end < to && codes[end] === EQUALS;
}

/** Returns the end of a variable name, or a position beyond `to` if there is none. */
function variableEnd(codes: CharacterCodes, from: number, to: number): number {
  let at = from;
  while (at < to && (isOf(codes[at]!, LETTER | DIGIT) || codes[at] === UNDERSCORE)) at++;
  return at > from && !isOf(codes[from]!, DIGIT) ? at : to + 1;
}

/** Names of variables. */
export const arePlainVariables: IsPlain = everyWord(
  (codes, from, to) => variableEnd(codes, from, to) === to,
);

const PREFIXES = ["man:", "https://", "http://", "file:/", "info:"];

/** Documentation URLs, each with an optional `#` fragment. */
export const isPlainLinks: IsPlain = everyWord((codes, from, to) => {
  if (!allInClass(codes, from, to, WORD)) {
    const at = endOf(codes, from, to, WORD);
    if (codes[at] !== HASH || !allInClass(codes, at + 1, to, WORD)) return false;
  }
  for (const prefix of PREFIXES) {
    if (beginsWith(prefix, codes, from, to - 1)) return true;
  }
  return false;
});

const isStatus = isPlainNumber(0, 255);
const isStatusName = isPlainWord([...EXIT_STATUS_NAMES, ...SIGNAL_NAMES]);

/** Exit statuses by their numbers or names, and signals. */
export const arePlainStatuses: IsPlain = everyWord(
  (codes, from, to) => isStatus(codes, from, to) || isStatusName(codes, from, to),
);

/** A dot-separated D-Bus name. */
export const isPlainBusName: IsPlain = (codes, from, to) => {
  let dots = 0;
  for (let at = from; at < to; at++) {
    const isFirst = at === from || codes[at - 1] === DOT;
    if (isOf(codes[at]!, isFirst ? LETTER : LETTER | DIGIT)) continue;
    if (isFirst || codes[at] !== DOT) return false;
    dots++;
  }
  return dots > 0 && codes[to - 1] !== DOT && to - from <= NAME_LENGTH_MAX;
};

/** A device class or a path under /dev, followed by permissions. */
export const isPlainDevice: IsPlain = (codes, from, to) => {
  let end = from;
  while (end < to && codes[end] !== SPACE) end++;
  for (let at = end + 1; at < to; at++) if (!RIGHTS.includes(codes[at]!)) return false;
  if (beginsWith("/dev/", codes, from, end)) {
    return codes[end - 1] !== SLASH && isPlainPattern(codes, from, end);
  }
  const isKind = beginsWith("char-", codes, from, end) || beginsWith("block-", codes, from, end);
  for (let at = from; at < end; at++) {
    if (!isOf(codes[at]!, NAME) && codes[at] !== STAR && codes[at] !== SLASH) return false;
  }
  return isKind;
};

const RIGHTS = [..."rwm"].map((right) => right.charCodeAt(0));
