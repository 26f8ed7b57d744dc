import type { Severity } from "../types.js";
import { closest } from "../values/closest.js";
import { parseBoolean, parseInteger } from "../values/scalars.js";
import type { Word, WordOptions } from "../values/words.js";
import {
  ADDRESS_FAMILIES,
  CAPABILITIES,
  ERROR_NUMBERS,
  SYSTEM_CALL_GROUPS,
  SYSTEM_CALLS,
} from "./kernel-names.js";
import { BARE, listOf, place, readWords, UNQUOTED } from "./list-types.js";
import { isPlainWord } from "./plain.js";
import { isPlainList } from "./plain-lists.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** Validates one word of a list that `~` can invert. */
type EachWord = (word: string, context: ValueContext, at: Word, inverted: boolean) => boolean;

/**
 * A list that a leading `~` inverts. Each word of an inverted list is stored with a `~`, so that
 * lines can be merged. A lone `~` is an empty inverted list.
 */
function invertible(
  name: string,
  words: WordOptions,
  isGood: EachWord,
  known: readonly ReadonlySet<string>[],
  severity: Severity = "warning",
): ValueType<readonly string[]> {
  return {
    isPlain: isPlainList(known, { isInvertible: true }),
    name,
    empty: "reset",
    list: true,
    spaced: true,
    names: known.flatMap((some) => [...some]),
    read: (value, context) => {
      const inverted = value.startsWith("~");
      const good = readWords(value, context, words, { from: inverted ? 1 : 0, severity }).filter(
        (word) => isGood(word.text, context, word, inverted),
      );
      if (!inverted) return good.map(({ text }) => text);
      return good.length === 0 ? ["~"] : good.map(({ text }) => `~${text}`);
    },
  };
}

/**
 * Adds `next` to the set so far, or subtracts it if inverted. A first inverted list starts at
 * `whole`.
 */
function combine(
  whole: Iterable<string>,
  before: readonly string[] | undefined,
  next: readonly string[],
): readonly string[] {
  const inverted = next[0]?.startsWith("~") === true;
  const left = new Set(before ?? (inverted ? whole : []));
  for (const word of next) {
    if (inverted) left.delete(word.slice(1));
    else left.add(word);
  }
  return [...left];
}

function unknown(
  what: string,
  word: string,
  context: ValueContext,
  at: Word,
  known: Iterable<string>,
): false {
  const near = closest(word, known);
  const message = `${JSON.stringify(word)} is not ${what}.`;
  const fix = near === undefined ? {} : { hint: `Did you mean ${near}?`, replacement: near };
  context.report({ message, ...fix, ...place(at) });
  return false;
}

function isSystemCall(name: string, context: ValueContext, at: Word): boolean {
  if (name.startsWith("@")) {
    const known = SYSTEM_CALL_GROUPS.has(name);
    return known || unknown("a system call group", name, context, at, SYSTEM_CALL_GROUPS);
  }
  return SYSTEM_CALLS.has(name) || unknown("a system call", name, context, at, SYSTEM_CALLS);
}

/** The kernel's highest error number. */
const ERROR_NUMBER_MAX = 4095;

function isError(text: string, min: number): boolean {
  return ERROR_NUMBERS.has(text) || parseInteger(text, min, ERROR_NUMBER_MAX) !== undefined;
}

/** SystemCallFilter=: calls and groups. In a deny list, each may name the error to return. */
export const systemCallFilter: ValueType<readonly string[]> = invertible(
  "system calls",
  BARE,
  (word, context, at, inverted) => {
    const colon = word.indexOf(":");
    if (colon === -1) return isSystemCall(word, context, at);
    const error = word.slice(colon + 1);
    if (colon === 0 || (error !== "kill" && !isError(error, 0))) {
      const message = `${JSON.stringify(word)} is not a valid SYSCALL:ERRNO pair.`;
      context.report({ message, hint: "Write it as in @clock:EPERM.", ...place(at) });
      return false;
    }
    if (inverted) return isSystemCall(word.slice(0, colon), context, at);
    const message = "Error numbers are not valid in a system call allow list.";
    context.report({
      message,
      hint: "Begin the list with ~, or remove the error number.",
      ...place(at),
    });
    return false;
  },
  [SYSTEM_CALL_GROUPS, SYSTEM_CALLS],
);

/** SystemCallLog=. */
export const systemCalls: ValueType<readonly string[]> = invertible(
  "system calls",
  BARE,
  isSystemCall,
  [SYSTEM_CALL_GROUPS, SYSTEM_CALLS],
);

/** SystemCallErrorNumber=. */
export const systemCallError: ValueType<string> = {
  name: "error name or number, or kill",
  empty: "reset",
  list: false,
  isPlain: isPlainWord(["EPERM", "EACCES"]),
  names: ["kill", ...ERROR_NUMBERS.keys()],
  read: (value, context) => {
    if (value === "kill" || ERROR_NUMBERS.has(value)) return value;
    const number = parseInteger(value, 1, ERROR_NUMBER_MAX);
    if (number !== undefined) return String(number);
    const message = `${JSON.stringify(value)} is not an error name or number.`;
    return context.report({ message, hint: "Write it as EPERM, 1 or kill." });
  },
};

const CALL_ARCHITECTURES: ReadonlySet<string> = new Set(
  `native x86 x86-64 x32 arm arm64 mips mips64 mips64-n32 mips-le mips64-le mips64-le-n32 parisc
   parisc64 ppc ppc64 ppc64-le riscv64 s390 s390x`.split(/\s+/),
);

/** SystemCallArchitectures=. */
export const systemCallArchitectures: ValueType<readonly string[]> = listOf(
  "architectures",
  (word, context, at) =>
    CALL_ARCHITECTURES.has(word) ||
    unknown("an architecture", word, context, at, CALL_ARCHITECTURES)
      ? word
      : undefined,
  {
    words: UNQUOTED,
    names: CALL_ARCHITECTURES,
    isPlain: isPlainList([CALL_ARCHITECTURES], { isInvertible: false }),
  },
);

/** The values of Personality=. Which of them work depends on the machine. */
const ARCHITECTURES: ReadonlySet<string> = new Set(
  `x86 x86-64 arm64 arm64-be arm arm-be alpha arc arc-be cris ia64 loongarch64 m68k mips64-le mips64
   mips-le mips nios2 parisc64 parisc ppc64-le ppc64 ppc ppc-le riscv32 riscv64 s390x s390 sh64 sh
   sparc64 sparc tilegx`.split(/\s+/),
);

/** Personality=. */
export const personality: ValueType<string> = {
  name: "architecture",
  empty: "reset",
  list: false,
  names: ARCHITECTURES,
  read: (value, context) => {
    if (ARCHITECTURES.has(value)) return value;
    const message = `${JSON.stringify(value)} is not an architecture.`;
    return context.report({
      message,
      hint: "Use an architecture that the machine supports, such as x86 or x86-64.",
    });
  },
};

const CAPABILITY_NAMES: readonly string[] = [...CAPABILITIES];
/** The highest capability number that systemd accepts, with or without a name. */
const CAPABILITY_MAX = 63;

const capabilityWords = invertible("capabilities", UNQUOTED, isCapability, [CAPABILITIES], "info");

/** The set of capability names that results from all lines. systemd skips unknown names. */
function capabilitySet(initial: readonly string[]): ValueType<readonly string[]> {
  return {
    ...capabilityWords,
    // An empty value means the empty set, not a reset.
    empty: "read",
    read: (value, context) => capabilityWords.read(value, context)?.map(capabilityName),
    join: (before, next) => {
      const isSet = next.some((word) => word !== "~");
      const isFirst = before === undefined || before.length === initial.length;
      return combine(CAPABILITIES, isSet && !isFirst ? before : undefined, next);
    },
  };
}

/** CapabilityBoundingSet=. */
export const boundingSet: ValueType<readonly string[]> = capabilitySet(CAPABILITY_NAMES);
/** AmbientCapabilities=. */
export const ambientSet: ValueType<readonly string[]> = capabilitySet([]);

function capabilityName(word: string): string {
  const mark = word.startsWith("~") ? "~" : "";
  const text = word.slice(mark.length);
  const number = parseInteger(text, 0, CAPABILITY_MAX);
  return mark + (number === undefined ? text.toUpperCase() : (CAPABILITY_NAMES[number] ?? text));
}

function isCapability(word: string, context: ValueContext, at: Word): boolean {
  const isNumber = parseInteger(word, 0, CAPABILITY_MAX) !== undefined;
  if (isNumber || CAPABILITIES.has(word.toUpperCase())) return true;
  const near = closest(word, CAPABILITIES);
  const message = `Unknown capability ${word}; it is ignored.`;
  const fix =
    near === undefined
      ? { hint: "See capabilities(7)." }
      : { hint: `Did you mean ${near}?`, replacement: near };
  context.report({ severity: "info", message, ...fix, ...place(at) });
  return false;
}

/** RestrictAddressFamilies=. */
export const addressFamilies: ValueType<readonly string[]> = invertible(
  "address families, or none",
  UNQUOTED,
  (word, context, at) => {
    if (ADDRESS_FAMILIES.has(word) || (word === "none" && at.start === 0)) return true;
    return unknown("an address family", word, context, at, ADDRESS_FAMILIES);
  },
  [ADDRESS_FAMILIES],
);

/** The namespace types that RestrictNamespaces= restricts. systemd also accepts the name `time`. */
const RESTRICTED: readonly string[] = ["cgroup", "ipc", "net", "mnt", "pid", "user", "uts"];
const NAMESPACES: ReadonlySet<string> = new Set([...RESTRICTED, "time"]);

const namespaceList = invertible(
  "namespaces",
  BARE,
  (word, context, at) =>
    NAMESPACES.has(word) || unknown("a namespace type", word, context, at, NAMESPACES),
  [NAMESPACES],
);

const isYes = isPlainWord(["yes", "true"]);
const isPlainNamespaces = isPlainList([NAMESPACES], { isInvertible: true });

/** RestrictNamespaces=: a boolean or a list. The result is the types that remain allowed. */
export const namespaces: ValueType<readonly string[]> = {
  ...namespaceList,
  name: "boolean, or namespace types",
  names: ["yes", "no", ...NAMESPACES],
  isPlain: (codes, from, to) => isYes(codes, from, to) || isPlainNamespaces(codes, from, to),
  read: (value, context) => {
    const flag = parseBoolean(value);
    if (flag === true) return [...NAMESPACES].map((name) => `~${name}`);
    if (flag === false) return RESTRICTED;
    return namespaceList.read(value, context);
  },
  join: (before, next) => combine(RESTRICTED, before, next),
};

const FILE_SYSTEM_GROUPS: ReadonlySet<string> = new Set(
  `@basic-api @anonymous @application @auxiliary-api @common-block @historical-block @network
   @privileged-api @security @temporary @known`.split(/\s+/),
);

/** RestrictFileSystems=: any name, and groups that systemd knows. */
export const fileSystems: ValueType<readonly string[]> = invertible(
  "file system types",
  UNQUOTED,
  (word, context, at) =>
    !word.startsWith("@") ||
    FILE_SYSTEM_GROUPS.has(word) ||
    unknown("a file system group", word, context, at, FILE_SYSTEM_GROUPS),
  [FILE_SYSTEM_GROUPS],
);

const SECURE_BITS: ReadonlySet<string> = new Set(
  `keep-caps keep-caps-locked no-setuid-fixup no-setuid-fixup-locked noroot
   noroot-locked`.split(/\s+/),
);

/** SecureBits=; systemd skips those that it does not know. */
export const secureBits: ValueType<readonly string[]> = {
  name: "secure bits",
  empty: "read",
  list: false,
  spaced: true,
  names: SECURE_BITS,
  isPlain: isPlainList([SECURE_BITS], { isInvertible: false }),
  read: (value, context) =>
    readWords(value, context, UNQUOTED, { severity: "info" }).flatMap((word) => {
      if (SECURE_BITS.has(word.text)) return [word.text];
      const message = `Unknown secure bit ${word.text}; it is ignored.`;
      const hint = `Valid values: ${[...SECURE_BITS].join(", ")}.`;
      return context.report({ severity: "info", message, hint, ...place(word) }) ?? [];
    }),
};
