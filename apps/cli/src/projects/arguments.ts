import type { Command, Option } from "commander";

/** Hidden spellings that Docker and Docker Compose accept, by verb. */
const ALIASES: Readonly<Record<string, string>> = {
  "create --y": "--yes",
  "exec --no-TTY": "--no-tty",
  "run --labels": "--label",
  "restart --time": "--timeout",
  "run --net": "--network",
  "run --no-TTY": "--no-tty",
  "run --volumes": "--volume",
  "stop --time": "--timeout",
  "up --y": "--yes",
};

/** Switches that are on by default. The value `false` turns them into `--no-NAME`. */
const ON_BY_DEFAULT = ["--interactive", "--orphans", "--tty"];

const policy = (value: string): string => (value === "if_not_present" ? "missing" : value);

/** Converts the values that Docker reads more freely. Undefined stands for the default. */
const VALUES: Readonly<Record<string, (value: string) => string | undefined>> = {
  "--format": (value) => (/^(json|table)$/i.test(value) ? value.toLowerCase() : value),
  "--index": (value) => (value === "0" ? undefined : value),
  "--policy": policy,
  "--project-name": (value) => value || undefined,
  "--pull": policy,
  "--since": absoluteTime,
  "--tail": (value) => (/^(-\d+|all)$/i.test(value) ? "all" : value),
  // A negative time means no limit.
  "--timeout": (value) => (/^-\d+$/.test(value) ? "999999999" : value),
};

/**
 * Reads the words after `compose` as Docker does, and writes each option as `--NAME` or `--NAME=VALUE`.
 * Otherwise Commander would give a verb's `-f`, `-p` and `-V` to the commands above it. `--` is
 * inserted before the program of `exec` and `run`. Unknown options stay as they are.
 */
export function composeArguments(compose: Command, argv: readonly string[]): string[] {
  const words = [...argv];
  const result: string[] = [];
  let [command, operands] = [compose, 0];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const isOption = /^-./.test(word);
    if (word === "--") return [...result, word, ...words];
    if (operands > 0 && (command.name() === "run" || (command.name() === "exec" && !isOption))) {
      return [...result, "--", word, ...words];
    }
    if (isOption) result.push(...readOption(command, word, words));
    else if (command !== compose) {
      result.push(word);
      operands++;
    } else {
      const verb = compose.commands.find((one) => one.name() === word);
      if (verb === undefined) return [...result, word, ...words];
      // Docker takes it on either side of the verb.
      const at = result.findIndex((one) => /^--dry-run(=|$)/.test(one));
      if (at !== -1) words.unshift(...result.splice(at, 1));
      result.push(word);
      command = verb;
    }
  }
  return result;
}

/** Takes the option's value from `following`, and puts the rest of a group such as `-sf` back. */
export function readOption(command: Command, word: string, following: string[]): string[] {
  const [, given = "", rest = ""] = /^(--[^=]*|-.)(.*)$/s.exec(word) ?? [];
  const name = ALIASES[`${command.name()} ${given}`] ?? given;
  const isNamed = ({ long, short }: Option): boolean => long === name || short === name;
  const option = command.options.find(isNamed);
  if (option?.long === undefined) {
    const outer = [command.parent, command.parent?.parent].flatMap((one) => one?.options ?? []);
    const takesNext = rest === "" && outer.find(isNamed)?.required;
    return [word, ...(takesNext ? following.splice(0, 1) : [])];
  }
  const { long, required } = option;
  if (required) {
    const text = rest === "" ? following.shift() : rest.replace(/^=/, "");
    if (text === undefined) return [long];
    const value = VALUES[long] === undefined ? text : VALUES[long](text);
    return value === undefined ? [] : [`${long}=${value}`];
  }
  if (/^=(0|f|F|false|FALSE|False)$/.test(rest)) {
    return ON_BY_DEFAULT.includes(long) ? [long.replace("--", "--no-")] : [];
  }
  if (rest.startsWith("=")) return [/^=(1|t|T|true|TRUE|True)$/.test(rest) ? long : long + rest];
  if (rest !== "") following.unshift(`-${rest}`);
  return [long];
}

/** Converts Unix time and RFC 3339 to systemd's form. Smaller numbers remain seconds before now. */
function absoluteTime(value: string): string {
  if (/^\d{10}(\.\d+)?$/.test(value)) return `@${Number(value).toFixed(3)}`;
  const ms = /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) : Number.NaN;
  return Number.isNaN(ms) ? value : `@${(ms / 1_000).toFixed(3)}`;
}
