import type { Client } from "@flotilla/client";
import { Argument, type Command } from "commander";
import type { ContextOf } from "../command-context.js";
import { complete } from "../completion/complete.js";
import { namesOf } from "../completion/names.js";
import { SCRIPTS } from "../completion/scripts.js";
import type { Environment } from "../options/global-options.js";
import { printable } from "../output/printable.js";

/**
 * Adds `flotilla completion SHELL`, which prints a script, and `flotilla complete`, which the
 * script calls.
 */
export function addCompletion(
  program: Command,
  context: ContextOf,
  environment: Environment,
): void {
  const shells = Object.keys(SCRIPTS);
  program
    .command("completion")
    .description("print a shell completion script: source <(flotilla completion bash)")
    .addArgument(new Argument("<shell>", "which").choices(shells))
    .action((shell: keyof typeof SCRIPTS) => void process.stdout.write(SCRIPTS[shell]));
  program
    .command("complete [words...]", { hidden: true })
    .action(async (words: string[], _: unknown, command: Command) => {
      const api = (): Client => {
        // The line being completed may have options that select the cluster.
        program.parseOptions(words);
        return context(command).api;
      };
      const found = await complete(program, words, namesOf(api, environment));
      for (const { name, description } of found) {
        process.stdout.write(
          description === undefined ? `${name}\n` : `${name}\t${printable(description)}\n`,
        );
      }
    });
}
