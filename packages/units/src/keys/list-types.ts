import { isValidUnitName, tryParseUnitName } from "../names/unit-name.js";
import { beginsWith } from "../syntax/character-codes.js";
import type { Severity, UnitName } from "../types.js";
import { findUnreplaced, parseEnvironment } from "../values/environment.js";
import { simplifyPath } from "../values/exec.js";
import { EXIT_STATUS_NAMES, parseExitStatus } from "../values/exit-status.js";
import { parseSignal, SIGNAL_NAMES } from "../values/signals.js";
import { NAME_SPECIFIERS } from "../values/specifiers.js";
import { nextWord, type Word, type WordOptions } from "../values/words.js";
import { isPlainOptionalPath, isPlainOptionalPattern, isPlainPath, isPlainWord } from "./plain.js";
import {
  arePlainSockets,
  arePlainStatuses,
  isPlainAlias,
  isPlainAssignments,
  isPlainFileName,
  isPlainLinks,
  isPlainNames,
  isPlainUnit,
  isPlainUnitName,
} from "./plain-lists.js";
import type { ValueContext, ValueProblem, ValueType } from "./value-type.js";

/** Words with quotes removed. `\\c` is read as `c`. */
export const UNQUOTED: WordOptions = { unescape: false };
/** Words delimited only by whitespace. */
export const BARE: WordOptions = { unquote: false, unescape: false };
const INSTALL_WORDS: WordOptions = { unquote: false, retainEscape: true };

/**
 * Splits a value into words. As in systemd, a bad quote or escape is reported and ends the list.
 */
export function readWords(
  value: string,
  context: ValueContext,
  options?: WordOptions,
  { from = 0, severity = "warning" }: { from?: number; severity?: Severity } = {},
): Word[] {
  const words: Word[] = [];
  for (let at = from; ;) {
    const word = nextWord(value, at, options);
    if (word === undefined) return words;
    if ("problem" in word) {
      const message =
        word.problem === "quote" ? "A quote is not closed." : "Unknown escape sequence.";
      context.report({ message, severity, index: word.index, length: 1 });
      return words;
    }
    words.push(word);
    at = word.end;
  }
}

/** Returns a word's position, for diagnostics. */
export function place(word: Word): { index: number; length: number } {
  return { index: word.start, length: word.end - word.start };
}

/** Builds the type of a list of words. `each` returns undefined for a word that it has reported. */
export function listOf<T>(
  name: string,
  each: (word: string, context: ValueContext, at: Word) => T | undefined,
  options: Pick<ValueType<readonly T[]>, "isPlain" | "join" | "names"> & {
    readonly empty?: "reset" | "read";
    readonly words?: WordOptions;
  } = {},
): ValueType<readonly T[]> {
  return {
    ...(options.isPlain === undefined ? {} : { isPlain: options.isPlain }),
    ...(options.join === undefined ? {} : { join: options.join }),
    ...(options.names === undefined ? {} : { names: options.names }),
    name,
    empty: options.empty ?? "reset",
    list: true,
    spaced: true,
    read: (value, context) => {
      const list: T[] = [];
      for (const word of readWords(value, context, options.words)) {
        const item = each(word.text, context, word);
        if (item !== undefined) list.push(item);
      }
      return list;
    },
  };
}

/** Merges lists across lines, without duplicates. */
export function union(
  before: readonly string[] | undefined,
  next: readonly string[],
): readonly string[] {
  return [...new Set([...(before ?? []), ...next])];
}

function dependency(text: string, context: ValueContext, at: Word): string | undefined {
  const name = text.includes("%")
    ? context.expand(text, { ...place(at), allowed: NAME_SPECIFIERS })
    : text;
  if (name === undefined) return undefined;
  const parsed = parseReference(name);
  if (parsed === undefined) {
    const message = `${JSON.stringify(name)} is not a unit name.`;
    return context.report({ message, ...withType(name), ...place(at) });
  }
  // A template dependency means the same instance as the referring unit.
  const { instance, prefix } = context.unit;
  return parsed.isTemplate ? name.replace("@.", `@${instance || prefix}.`) : name;
}

/** Common targets (systemd.special(7)), for suggestions. */
const TARGETS: ReadonlySet<string> = new Set(
  `basic default getty graphical local-fs multi-user network network-online network-pre nss-lookup
   paths remote-fs rescue shutdown sleep sockets swap sysinit time-sync timers`.split(/\s+/),
);

/** Suggests a fix for a unit name without a type suffix. */
export function withType(
  name: string,
  type = "service",
): Pick<ValueProblem, "hint" | "replacement"> {
  const meant = `${name}.${TARGETS.has(name) ? "target" : type}`;
  if (!isValidUnitName(meant))
    return { hint: "Unit names end in a type suffix, as in web.service." };
  return { hint: `Did you mean ${meant}?`, replacement: meant };
}

/** Parses a unit name, with a placeholder for each unresolved machine specifier. */
function parseReference(name: string): UnitName | undefined {
  return tryParseUnitName(name.includes("%") ? name.replace(/%[A-Za-z]/g, "x") : name);
}

/** Dependencies: these cannot be reset by an empty value (systemd.unit(5)). */
export const unitList: ValueType<readonly string[]> = listOf("unit names", dependency, {
  empty: "read",
  words: { unquote: false, retainEscape: true },
  isPlain: isPlainNames,
});

/** One unit name. */
export const unitReference: ValueType<string> = {
  name: "unit name",
  empty: "refuse",
  list: false,
  isPlain: isPlainUnitName,
  read: (value, context) =>
    dependency(value, context, { text: value, start: 0, end: value.length }),
};

/** Slice=. */
export const sliceReference: ValueType<string> = {
  ...unitReference,
  name: "slice",
  isPlain: isPlainUnit("slice"),
  read: (value, context) => {
    const name = context.expand(value, { allowed: NAME_SPECIFIERS });
    if (name === undefined || parseReference(name)?.type === "slice") return name;
    const message = `${JSON.stringify(name)} is not a slice.`;
    return context.report({ message, hint: "The name must end in .slice." });
  },
};

/** Sockets=. An empty value does not reset it. */
export const socketList: ValueType<readonly string[]> = listOf(
  "sockets",
  (word, context, at) => {
    const name = context.expand(word, { ...place(at), allowed: NAME_SPECIFIERS });
    if (name === undefined || parseReference(name)?.type === "socket") return name;
    const message = `${JSON.stringify(name)} is not a socket.`;
    return context.report({ message, hint: "The name must end in .socket.", ...place(at) });
  },
  { empty: "read", words: BARE, isPlain: arePlainSockets },
);

/** The service of a socket, which cannot be a template. */
export const serviceReference: ValueType<string> = {
  ...unitReference,
  name: "service",
  isPlain: isPlainUnit("service"),
  read: (value, context) => {
    const name = context.expand(value, { allowed: NAME_SPECIFIERS });
    if (name === undefined) return undefined;
    const parsed = parseReference(name);
    // In a template, `a@%i.service` expands to a template, and to an instance once there is one.
    const awaitsInstance = context.unit.isTemplate && /%[iI]/.test(value);
    if (parsed?.type === "service" && (!parsed.isTemplate || awaitsInstance)) return name;
    const message = `${JSON.stringify(name)} is not a service.`;
    return context.report({
      message,
      hint: "The name must end in .service and must not be a template.",
    });
  },
};

/** Names in [Install]: templates are allowed, specifiers are for `enable` to expand. */
export const installList: ValueType<readonly string[]> = listOf("unit names", installName, {
  words: INSTALL_WORDS,
  isPlain: isPlainNames,
});

/** Alias=. `enable` rejects an alias whose type or template form differs from the unit's. */
export const aliasList: ValueType<readonly string[]> = listOf(
  "unit names",
  (word, context, at) => {
    const name = installName(word, context, at);
    if (name === undefined || name.includes("%") || isAliasOf(context.unit, name)) return name;
    const { type, isTemplate, isInstance } = context.unit;
    const message = `${JSON.stringify(name)} is not a valid alias for ${context.unit.name}.`;
    const kind = isTemplate || isInstance ? `NAME@.${type}` : `NAME.${type}`;
    return context.report({ message, hint: `Write ${kind}.`, ...place(at) });
  },
  { words: INSTALL_WORDS, isPlain: isPlainAlias },
);

function installName(word: string, context: ValueContext, at: Word): string | undefined {
  const name = word.includes("%")
    ? context.expand(word, { allowed: NAME_SPECIFIERS, severity: "none" })
    : word;
  if (name === undefined || name.includes("%") || isValidUnitName(name)) return name;
  const message = `${JSON.stringify(name)} is not a unit name.`;
  const type = context.key === "Alias" ? context.unit.type : "service";
  return context.report({ message, ...withType(name, type), ...place(at) });
}

/**
 * True for a valid alias. A template's alias may be a template or any instance. An instance's alias
 * may be a template or have the same instance.
 */
function isAliasOf({ type, instance, isTemplate }: UnitName, name: string): boolean {
  const alias = tryParseUnitName(name);
  if (alias?.type !== type) return false;
  if (instance === undefined || alias.instance === undefined) return alias.instance === instance;
  return isTemplate || alias.isTemplate || alias.instance === instance;
}

export const documentation: ValueType<readonly string[]> = listOf(
  "URLs",
  (word, context, at) => {
    const url = context.expand(word, place(at));
    if (url === undefined) return undefined;
    if (/^(https?:\/\/|file:\/|info:|man:)./.test(url)) return url;
    const message = `${JSON.stringify(url)} is not a documentation URL.`;
    const hint = "The URL must begin with http://, https://, file:/, info: or man:.";
    return context.report({ message, hint, ...place(at) });
  },
  { isPlain: isPlainLinks },
);

/** Matches a stray comma between assignments, as in `A=1, B=2`. */
const COMMA_BETWEEN = /(?:^|\s)[A-Za-z_]\w*=[^\s"']*,(?=\s+[A-Za-z_]\w*=)/;

/** `NAME=value` strings, specifiers expanded. */
export const environment: ValueType<readonly string[]> = {
  name: "environment assignments",
  empty: "reset",
  list: true,
  isPlain: isPlainAssignments,
  read: (value, context) => {
    const { assignments, invalid } = parseEnvironment(value);
    for (const { text, start, end } of invalid) {
      const message = `${JSON.stringify(text)} is not NAME=value.`;
      const hint = `Quote the whole assignment if the value has spaces: "NAME=a b".`;
      context.report({ message, hint, index: start, length: end - start });
    }
    const comma = COMMA_BETWEEN.exec(value);
    if (comma !== null) {
      const index = comma.index + comma[0].length - 1;
      const message = "The comma is part of the value.";
      const hint = "Remove it: separate variables with spaces.";
      context.report({ code: "stray-comma", message, hint, index, length: 1 });
    }
    const variable = findUnreplaced(assignments);
    if (variable !== undefined) {
      const message = `${variable} is not expanded here: systemd does not use a shell.`;
      const place = { index: value.indexOf(variable), length: variable.length };
      context.report({ code: "shell-syntax", message, hint: "Write its value.", ...place });
    }
    return assignments.flatMap((one) => context.expand(one) ?? []);
  },
};

/** A path whose `-` prefix means that it may be missing. */
export interface OptionalPath {
  readonly path: string;
  readonly optional: boolean;
}

/** Expands a path with an optional `-` prefix. */
function afterDash(
  value: string,
  context: ValueContext,
  severity: Severity,
): OptionalPath | undefined {
  const optional = value.startsWith("-");
  const path = context.expand(optional ? value.slice(1) : value, {
    severity: optional ? "warning" : severity,
  });
  return path === undefined ? undefined : { path, optional };
}

/** Checks that a path is absolute, and simplifies it. It may start with an unresolved specifier. */
export function absolute(
  path: string,
  context: ValueContext,
  severity: Severity = "warning",
  at: { index?: number; length?: number } = {},
): string | undefined {
  if (path.startsWith("/") && !path.split("/").includes("..")) return simplifyPath(path);
  if (/^%[A-Za-z]/.test(path)) return path;
  const message = path.startsWith("/")
    ? `${JSON.stringify(path)} contains "..".`
    : `${JSON.stringify(path)} is not an absolute path.`;
  const hint = "Write the full path, beginning with /.";
  return context.report({ code: "relative-path", severity, message, hint, ...at });
}

/** Reports a glob in a key that takes literal paths, and suggests the key `better`. */
export function checkPattern(path: string, context: ValueContext, better: string): void {
  if (!path.includes("*") || context.key.endsWith("Glob")) return;
  const message = `${context.key}= does not support globs: the * is taken literally.`;
  context.report({ code: "literal-pattern", message, hint: `Use ${better}=.` });
}

/** Rejects `..` in a path that implies a mount dependency, because systemd refuses such a unit. */
export function mountedPath(path: string, context: ValueContext): string | undefined {
  if (!path.startsWith("/") || !path.split("/").includes("..")) return path;
  const message = `${JSON.stringify(path)} contains "..": systemd refuses the unit.`;
  const hint = `Write the path without "..".`;
  return context.report({ code: "relative-path", severity: "error", message, hint });
}

export const environmentFiles: ValueType<readonly OptionalPath[]> = {
  name: "path of an environment file",
  empty: "reset",
  list: true,
  isPlain: isPlainOptionalPattern,
  read: (value, context) => {
    const file = afterDash(value, context, "warning");
    const path = file && absolute(file.path, context);
    return path === undefined ? undefined : [{ path, optional: file?.optional ?? false }];
  },
};

const isHome = isPlainWord(["~"]);

/** WorkingDirectory=. An invalid value makes systemd refuse the unit, unless it starts with `-`. */
export const workingDirectory: ValueType<OptionalPath> = {
  name: "directory, or ~",
  empty: "reset",
  list: false,
  isPlain: (codes, from, to, known) =>
    isPlainOptionalPath(codes, from, to, known) || isHome(codes, from, to),
  read: (value, context) => {
    const directory = afterDash(value, context, "error");
    if (directory === undefined || directory.path === "~") return directory;
    const { optional } = directory;
    const path = absolute(directory.path, context, optional ? "warning" : "error");
    return path === undefined ? undefined : { path, optional };
  },
};

function pathType(severity: Severity): ValueType<string> {
  return {
    name: "absolute path",
    empty: "reset",
    list: false,
    isPlain: isPlainPath,
    read: (value, context) => {
      const path = context.expand(value, { severity });
      // A value that expands to nothing counts as unset.
      return path ? absolute(path, context, severity) : undefined;
    },
  };
}

export const path: ValueType<string> = pathType("warning");

/** A path that is fatal if invalid, because ignoring it would make systemd run the wrong thing. */
export const requiredPath: ValueType<string> = pathType("error");

/** PIDFile=, relative to /run. A path with `..` makes systemd refuse the unit. */
export const pidFile: ValueType<string> = {
  name: "path, relative to /run",
  empty: "reset",
  list: false,
  isPlain: (codes, from, to, known) =>
    isPlainFileName(codes, from, to) ||
    (isPlainPath(codes, from, to, known) && !beginsWith(OLD_RUN, codes, from, to)),
  read: (value, context) => {
    const file = context.expand(value);
    if (file === undefined) return undefined;
    const path = absolute(file.startsWith("/") ? file : `/run/${file}`, context, "error");
    return path === undefined ? undefined : rewriteVarRun(path, context);
  },
};

/** Rewrites the legacy /var/run to /run, as systemd does. */
export function rewriteVarRun(path: string, context: ValueContext): string {
  if (!path.startsWith(OLD_RUN)) return path;
  const now = `/run/${path.slice(OLD_RUN.length)}`;
  const message = `/var/run is a legacy directory: this path is treated as ${now}.`;
  context.report({ code: "deprecated", severity: "info", message, hint: `Write ${now}.` });
  return now;
}

const OLD_RUN = "/var/run/";

/** Exit codes as numbers, signals by name. */
export const exitStatuses: ValueType<readonly (number | string)[]> = listOf(
  "exit statuses and signals",
  (word, context, at) =>
    parseExitStatus(word) ??
    parseSignal(word) ??
    context.report({
      message: `${JSON.stringify(word)} is neither an exit status nor a signal.`,
      hint: "Write 0 to 255, a name such as TEMPFAIL, or a signal such as SIGTERM.",
      ...place(at),
    }),
  { isPlain: arePlainStatuses, names: [...EXIT_STATUS_NAMES, ...SIGNAL_NAMES] },
);

/** SELinuxContext= and similar keys. A `-` prefix ignores a failure to apply the label. */
export const securityLabel: ValueType<OptionalPath> = {
  name: "label, optionally prefixed with -",
  empty: "reset",
  list: false,
  read: (value, context) => afterDash(value, context, "error"),
};
