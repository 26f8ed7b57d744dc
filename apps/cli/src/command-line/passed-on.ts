import type { Command } from "commander";
import { dockerArguments } from "../commands/docker/arguments.js";
import { composeArguments } from "../projects/arguments.js";

/** The commands that run a user's program, and the number of arguments before that program. */
const ARGUMENTS_BEFORE: Readonly<Record<string, number>> = { exec: 1, run: 1, ssh: 1 };
/** Options of `ssh` that take the place of the argument. */
const IN_PLACE = ["-m", "--machine", "-u", "--unit"];

/**
 * Inserts `--` before the program that `exec`, `run` or `ssh` runs. The words after its name are
 * then passed to it even if they look like Flotilla's options, as in
 * `exec web@1 python3 -m http.server`.
 */
export function separatePassedOn(program: Command, given: readonly string[]): string[] {
  let argv = given;
  let command = program;
  let left: number | undefined;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    if (word === "--") break;
    if (word.startsWith("-")) {
      if (command.name() === "ssh" && IN_PLACE.includes(word.replace(/=.*/s, ""))) left = 0;
      const option = [...command.options, ...program.options].find(
        ({ long, short }) => long === word || short === word,
      );
      // The command of `run` may be only options for the entrypoint. After an image, ours still count.
      const isTheirs = !(option || /^--(help$|.*=)/.test(word));
      if (command.name() === "run" && left === 0 && isTheirs) {
        return [...argv.slice(0, at), "--", ...argv.slice(at)];
      }
      if (option?.required) at++;
    } else if (left === undefined) {
      command = command.commands.find((each) => each.name() === word) ?? program;
      const [before, after] = [argv.slice(0, at + 1), argv.slice(at + 1)];
      if (word === "compose") return [...before, ...composeArguments(command, after)];
      if (word === "docker") return [...argv.slice(0, at), ...dockerArguments(command, after)];
      if (word === "run") argv = [...before, ...spellOut(command, after)];
      left = ARGUMENTS_BEFORE[word];
      if (left === undefined) break;
    } else if (left-- === 0) return [...argv.slice(0, at), "--", ...argv.slice(at)];
  }
  return [...argv];
}

/** Splits groups such as `-it` into single options, up to the user's program. */
function spellOut(verb: Command, argv: readonly string[]): string[] {
  const words = [...argv];
  let operands = 0;
  for (let at = 0; at < words.length && words[at] !== "--"; at++) {
    const word = words[at] ?? "";
    const isShort = /^-[^-]/.test(word);
    if (!word.startsWith("-") && operands++ === ARGUMENTS_BEFORE[verb.name()]) break;
    const option = verb.options.find(({ long, short }) =>
      isShort ? short === word.slice(0, 2) : long === word,
    );
    if (option === undefined) continue;
    const rest = isShort ? word.slice(2) : "";
    const name = isShort ? word.slice(0, 2) : word;
    words.splice(at, 1, name, ...(rest === "" ? [] : [option.required ? rest : `-${rest}`]));
    if (option.required) at++;
  }
  return words;
}
