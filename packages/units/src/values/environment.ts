import type { ExecCommand } from "../types.js";
import { nextWord, splitWords } from "./words.js";

/**
 * Checks whether a text is a valid environment variable name.
 *
 * @example
 * ```ts
 * isEnvironmentName("2A"); // false
 * ```
 */
export function isEnvironmentName(name: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name);
}

/**
 * Checks whether systemd accepts a `NAME=value`. The only allowed control characters are tab and
 * newline.
 *
 * @example
 * ```ts
 * isEnvironmentAssignment("A=b c"); // true
 * ```
 */
export function isEnvironmentAssignment(text: string): boolean {
  const equals = text.indexOf("=");
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is refused
  const control = /[\x00-\x08\x0b-\x1f\x7f]/;
  return isEnvironmentName(text.slice(0, Math.max(0, equals))) && !control.test(text);
}

/**
 * Parses an `Environment=` value such as `A=1 "B=2 3"`. Words that are not assignments are returned
 * in `invalid`. An invalid quote or escape ends the list, as in systemd.
 *
 * @example
 * ```ts
 * parseEnvironment('A=1 "B=2 3"').assignments; // ["A=1", "B=2 3"]
 * ```
 */
export function parseEnvironment(value: string): {
  readonly assignments: readonly string[];
  readonly invalid: readonly { text: string; start: number; end: number }[];
} {
  const assignments: string[] = [];
  const invalid: { text: string; start: number; end: number }[] = [];
  for (let at = 0; ;) {
    const word = nextWord(value, at);
    if (word === undefined) break;
    if ("problem" in word) {
      invalid.push({ text: value.slice(word.index), start: word.index, end: value.length });
      break;
    }
    if (isEnvironmentAssignment(word.text)) assignments.push(word.text);
    else invalid.push(word);
    at = word.end;
  }
  return { assignments, invalid };
}

/** Variables that a login shell sets. */
const LOGIN_VARIABLES = ["HOME", "HOSTNAME", "LOGNAME", "PATH", "USER"];

/**
 * Finds the first `$NAME` or `${NAME}` that the author probably expected to be expanded, as in
 * `PATH=$PATH:/a`. systemd expands none here. Values with whitespace may be scripts, and unknown
 * names may be meant for the program, so both are skipped.
 */
export function findUnreplaced(assignments: readonly string[]): string | undefined {
  const names = new Set([...LOGIN_VARIABLES, ...assignments.map((one) => one.split("=", 1)[0]!)]);
  for (const text of assignments) {
    if (!text.includes("$") || /\s/.test(text)) continue;
    for (const [whole, braced, bare] of text.matchAll(/\$(?:\{(\w+)\}|(\w+))/g)) {
      if (names.has(braced ?? bare ?? "")) return whole;
    }
  }
  return undefined;
}

/**
 * Returns the arguments, including argv[0], with variables expanded, as systemd does when it starts
 * a command (systemd.service(5), "Command lines"): a word that is `$FOO` is split at white space
 * and is dropped if unset, `${FOO}` anywhere becomes its value as one word, `$$` is `$`, and `$FOO`
 * inside a word is left alone. With the `:` prefix nothing is replaced.
 *
 * @example
 * ```ts
 * const command = parseCommand("/bin/echo $ARGS ${NAME}-x");
 * expandEnvironment(command, { ARGS: "a b", NAME: "n" }); // ["/bin/echo", "a", "b", "n-x"]
 * ```
 */
export function expandEnvironment(
  command: ExecCommand,
  env: Readonly<Record<string, string | undefined>>,
): string[] {
  if (command.noEnvironmentExpansion) return [...command.argv];
  const argv: string[] = [];
  for (const word of command.argv) {
    if (word.startsWith("$") && word[1] !== "{" && word[1] !== "$") {
      const value = lookUp(env, word.slice(1));
      if (value !== undefined) argv.push(...splitValue(value));
    } else {
      argv.push(expandWord(word, env));
    }
  }
  return argv;
}

function expandWord(word: string, env: Readonly<Record<string, string | undefined>>): string {
  return word.replace(/\$\$|\$\{([^}:]*)\}/g, (_whole, name: string | undefined) =>
    name === undefined ? "$" : (lookUp(env, name) ?? ""),
  );
}

function splitValue(value: string): string[] {
  return splitWords(value, { unescape: false, relaxQuotes: true });
}

function lookUp(
  env: Readonly<Record<string, string | undefined>>,
  name: string,
): string | undefined {
  return Object.hasOwn(env, name) ? env[name] : undefined;
}
