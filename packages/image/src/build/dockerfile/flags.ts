import { quote, syntaxError } from "./errors.js";
import { splitWords, unquote } from "./words.js";

/** The values of an instruction's flags, unexpanded. A flag without a value has `true`. */
export type Flags = ReadonlyMap<string, readonly string[]>;

const SWITCHES = new Set(["link", "parents", "unpack", "keep-git-dir"]);
const REPEATABLE = new Set(["mount", "exclude", "device"]);
const FLAGS: ReadonlyMap<string, readonly string[]> = new Map([
  ["FROM", ["platform"]],
  ["RUN", ["mount", "network", "security", "device"]],
  ["COPY", ["from", "chown", "chmod", "link", "parents", "exclude"]],
  ["ADD", ["chown", "chmod", "link", "checksum", "unpack", "exclude", "keep-git-dir"]],
  ["HEALTHCHECK", ["interval", "timeout", "start-period", "start-interval", "retries"]],
]);

/** Separates an instruction's leading `--name=value` flags from its other arguments. */
export function parseFlags(keyword: string, text: string): { flags: Flags; rest: string } {
  const allowed = FLAGS.get(keyword) ?? [];
  const flags = new Map<string, string[]>();
  let rest = text;
  for (const word of text.startsWith("--") ? splitWords(text, "\\") : []) {
    if (!word.startsWith("--")) break;
    rest = rest.slice(word.length).trimStart();
    if (word === "--") break;
    const [, name = "", given] = /^--([^=]*)(?:=(.*))?$/s.exec(unquote(word))!;
    if (!allowed.includes(name)) {
      throw syntaxError(
        `${keyword} does not support the flag ${quote(`--${name}`)}`,
        allowed.length > 0 ? `supported flags: --${allowed.join(", --")}` : undefined,
      );
    }
    const value = SWITCHES.has(name) ? (given?.toLowerCase() ?? "true") : given;
    if (value === undefined) throw syntaxError(`--${name} needs a value`, `write --${name}=VALUE`);
    if (SWITCHES.has(name) && value !== "true" && value !== "false") {
      throw syntaxError(`--${name} must be true or false`);
    }
    if (flags.has(name) && !REPEATABLE.has(name)) throw syntaxError(`--${name} appears twice`);
    flags.set(name, [...(flags.get(name) ?? []), value]);
  }
  return { flags, rest };
}
