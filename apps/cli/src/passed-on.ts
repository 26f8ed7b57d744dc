import type { Command } from "commander";

/** Verbs that run a program of the user's own, and how many arguments stand before that. */
const ARGUMENTS_BEFORE: Readonly<Record<string, number>> = { exec: 1, run: 1, ssh: 1 };
/** Options of `ssh` that take the place of the argument. */
const IN_PLACE = ["-m", "--machine", "-u", "--unit"];

/**
 * Puts `--` before the program that `exec`, `run` and `ssh` are to run: what stands behind its name is its own, also where
 * it looks like an option of ours, as in `exec web@1 python3 -m http.server`.
 */
export function separatePassedOn(program: Command, argv: readonly string[]): string[] {
  let command = program;
  let left: number | undefined;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    if (word === "--") break;
    if (word.startsWith("-")) {
      if (command.name() === "ssh" && IN_PLACE.includes(word.replace(/=.*/s, ""))) left = 0;
      const option = [command, command.parent, program]
        .flatMap((each) => each?.options ?? [])
        .find(({ long, short }) => long === word || short === word);
      if (option?.required) at++;
    } else if (left === undefined) {
      command = command.commands.find((each) => each.name() === word) ?? program;
      if (word === "logs" && command.parent?.name() === "compose") {
        return [...argv.slice(0, at), ...argv.slice(at).flatMap(spellOutFollow)];
      }
      left = ARGUMENTS_BEFORE[word];
      // `compose exec` is one level down.
      if (left === undefined && word !== "compose") break;
    } else if (left-- === 0) return [...argv.slice(0, at), "--", ...argv.slice(at)];
  }
  return [...argv];
}

/** Commander would give the `-f` of `compose logs` to `compose`, where it names a file. */
function spellOutFollow(word: string): string[] {
  if (!/^-t?f/.test(word)) return [word];
  const rest = word.replace("f", "");
  return rest === "-" ? ["--follow"] : ["--follow", rest];
}
