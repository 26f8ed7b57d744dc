import type { Command, Option } from "commander";
import type { Names } from "./names.js";

/** Verbs of `plan` that take machines; others take units. */
const OF_MACHINES = ["cordon", "uncordon", "drain"];

/** A possible completion, with its description. */
export interface Candidate {
  readonly name: string;
  readonly description?: string;
}

/**
 * Returns the completions of the last word: commands, options, choices or resource names. Names are
 * fetched only if they are needed.
 */
export async function complete(
  program: Command,
  words: readonly string[],
  names: Names,
): Promise<Candidate[]> {
  const begun = words.at(-1) ?? "";
  const [, option, value = ""] = /^(--[\w-]+=)(.*)$/s.exec(begun) ?? [];
  if (option !== undefined) {
    const all = await complete(program, [...words.slice(0, -1), option.slice(0, -1), value], names);
    return all.map(({ name }) => ({ name: `${option}${name}` }));
  }
  const found = await candidates(program, words.slice(0, -1), begun, names);
  const byName = new Map(found.map((each) => [each.name, each]));
  return [...byName.values()]
    .filter(({ name }) => name.startsWith(begun))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function candidates(
  program: Command,
  words: readonly string[],
  begun: string,
  names: Names,
): Promise<readonly Candidate[]> {
  const { command, before, awaits, groupOptions } = walk(program, words);
  const all = [...command.options, ...program.options];
  const plain = async (found: readonly string[] | undefined, what: string): Promise<Candidate[]> =>
    (found ?? (await names.of(what, { command, groupOptions }))).map((name) => ({ name }));
  if (awaits !== undefined) return plain(awaits.argChoices, awaits.long ?? "");
  if (begun.startsWith("-")) {
    const shown = all.filter(({ hidden }) => !hidden);
    return shown.map(({ long, short, description }) => ({
      name: long ?? short ?? "",
      description,
    }));
  }
  if (command.commands.length > 0) {
    return command
      .createHelp()
      .visibleCommands(command)
      .map((each) => ({ name: each.name(), description: each.description() }));
  }
  const { registeredArguments: wanted } = command;
  const argument = wanted[before.length] ?? wanted.findLast(({ variadic }) => variadic);
  if (command.name() === "plan" && before.length > 0) {
    if (before[0] === "rebalance") return [];
    return plain(undefined, OF_MACHINES.includes(before[0] ?? "") ? "machine" : "unit");
  }
  return plain(argument?.argChoices, argument?.name() ?? "");
}

interface Place {
  readonly command: Command;
  /** The command's arguments before the word being completed. */
  readonly before: readonly string[];
  /** The option whose value comes next. */
  readonly awaits: Option | undefined;
  /** The words between the command's group and its own name, such as `-p shop`. */
  readonly groupOptions: readonly string[];
}

function walk(program: Command, words: readonly string[]): Place {
  let command = program;
  const before: string[] = [];
  let awaits: Option | undefined;
  let groupOptions: readonly string[] = [];
  let commandAt = -1;
  for (const [at, word] of words.entries()) {
    if (awaits !== undefined) awaits = undefined;
    else if (word.startsWith("-")) {
      const option = [...command.options, ...program.options].find((each) => isCalled(each, word));
      if (option?.required) awaits = option;
    } else {
      const next = command.commands.find(
        (each) => each.name() === word || each.aliases().includes(word),
      );
      if (next === undefined) {
        before.push(word);
        continue;
      }
      command = next;
      groupOptions = words.slice(commandAt + 1, at);
      commandAt = at;
    }
  }
  return { command, before, awaits, groupOptions };
}

function isCalled({ long, short }: Option, word: string): boolean {
  return long === word || short === word;
}
