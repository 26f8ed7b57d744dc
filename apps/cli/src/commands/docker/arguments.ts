import { isOneOf } from "@flotilla/internal";
import type { Command } from "commander";
import { composeArguments, readOption } from "../../projects/arguments.js";

/** The verbs whose first operand is followed by the container's own command line. */
const WITH_PROGRAM = ["create", "exec", "run"];

/** Docker's other spellings of verbs. Each pattern is applied to the first two words. */
const SPELLINGS: readonly (readonly [RegExp, string])[] = [
  [/ list$/, " ls"],
  [/ remove$/, " rm"],
  [/^container ls$/, "ps"],
  [/^image ls$/, "images"],
  [/^image rm$/, "rmi"],
  [/^(container|image|system) (?!inspect$|prune$|-)/, ""],
];

/**
 * Reads the words after `docker` as Docker does, and returns the words that replace them and `docker`
 * itself. See {@link composeArguments}.
 */
export function dockerArguments(docker: Command, argv: readonly string[]): string[] {
  const words = [...argv];
  const options: string[] = [];
  while (words[0]?.startsWith("-")) {
    const word = words.shift() ?? "";
    if (word === "-v" || word === "--version") words.unshift("version", "--line");
    else options.push(...readOption(docker, word, words));
  }
  const [group = "", verb = ""] = words;
  if (group === "") return ["docker", ...options, "--help"];
  if (group === "compose") return [...options, ...toCompose(docker, words.slice(1))];
  if (isOneOf(group, ["container", "image", "network", "system", "volume"]) && verb !== "") {
    const spelled = SPELLINGS.reduce((text, pair) => text.replace(...pair), `${group} ${verb}`);
    words.splice(0, 2, ...spelled.split(" "));
  }
  const result = ["docker", ...options];
  let command = docker;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    if (word === "--") return [...result, word, ...words];
    if (/^-./.test(word)) result.push(...readOption(command, word, words).map(ownName(command)));
    else if (command.parent === docker && WITH_PROGRAM.includes(command.name())) {
      return [...result, "--", word, ...words];
    } else {
      command = command.commands.find((one) => one.name() === word) ?? command;
      result.push(word);
    }
  }
  return result;
}

/** The program would take `--driver` for fleetctl's option, wherever it stands. */
function ownName(command: Command): (word: string) => string {
  const isNetwork = command.parent?.name() === "network";
  return (word) => (isNetwork ? word.replace(/^--driver(?==|$)/, "--network-driver") : word);
}

/** Scripts run `docker compose` without a verb to see whether it is installed. */
function toCompose(docker: Command, argv: readonly string[]): string[] {
  const compose = docker.parent?.commands.find((one) => one.name() === "compose") ?? docker;
  const [first = "--help", ...rest] = argv;
  const verb = first === "-v" || first === "--version" ? "version" : first;
  return ["compose", "--as-docker", ...composeArguments(compose, [verb, ...rest])];
}
