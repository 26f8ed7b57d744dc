import { Command, Help } from "commander";
import type { ContextOf } from "../command-context.js";
import { createContext } from "../create-context.js";
import { addGlobalOptions, type Environment, warnIgnored } from "../options/global-options.js";
import { version } from "../version.js";
import { type HelpTopic, programHelp } from "./help.js";
import { warnOfRepeatedOptions } from "./repeated-options.js";

/** Adds commands to the program. */
export type AddCommands = (program: Command, context: ContextOf, environment: Environment) => void;

/** Creates a program with the given commands. With `topic`, its help lists every command and option. */
export function programWith(
  groups: readonly AddCommands[],
  environment: Environment,
  topic: HelpTopic = "everyday",
): Command {
  const formatHelp = (command: Command, help: Help): string =>
    command.parent === null
      ? programHelp(command, help, topic)
      : Help.prototype.formatHelp.call(help, command, help);
  const program = new Command("flotilla")
    .description("Run applications on a cluster of your own machines.")
    .version(`flotilla version ${version}`)
    .showHelpAfterError("(flotilla help lists the commands)")
    .addHelpText("after", `\nflotilla version ${version}`)
    .configureHelp({ formatHelp })
    .exitOverride()
    .hook("preAction", (_, command) => warnIgnored(program, command));
  addGlobalOptions(program, environment);
  const context: ContextOf = (command) => createContext(command, program, environment);
  for (const add of groups) add(program, context, environment);
  for (const command of program.commands) pointToHelp(command, "flotilla");
  warnOfRepeatedOptions(program);
  return program;
}

/** Makes the usage errors of a command and its subcommands point to their own --help. */
function pointToHelp(command: Command, parent: string): void {
  const words = `${parent} ${command.name()}`;
  command.showHelpAfterError(`(see ${words} --help)`);
  for (const each of command.commands) pointToHelp(each, words);
}
