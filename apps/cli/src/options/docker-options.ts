import { type Command, Option } from "commander";
import { CliError } from "../errors.js";

const IN_FILE = (key: string): string => `write a .container file with ${key}`;

/** Common options of `docker run` that `flotilla run` lacks, and their replacements. */
export const RUN_REPLACEMENTS: Readonly<Record<string, string>> = {
  "-d, --detach":
    "use flotilla docker run -d, or write a .container file and run flotilla start FILE",
  "--mount <mount>": "use -v SOURCE:TARGET",
  "--volumes-from <container>": "use flotilla docker run, or -v VOLUME:TARGET",
  "--env-file <file>": "use -e NAME=VALUE",
  "--restart <policy>": IN_FILE("Restart= in [Service]"),
  "--privileged": IN_FILE("AddCapability="),
  "--cap-add <name>": IN_FILE("AddCapability="),
};

/** Makes a command name the replacement for each Docker option that it lacks. */
export function refuseDockerOptions(
  command: Command,
  replacements: Readonly<Record<string, string>>,
): void {
  for (const [flags, hint] of Object.entries(replacements)) {
    const option = new Option(flags).hideHelp();
    if (command.options.some(({ long }) => long === option.long)) continue;
    command.addOption(option).on(`option:${option.name()}`, () => {
      const name = option.short ? `${option.short} (${option.long})` : option.long;
      throw new CliError(`${command.name()} does not support ${name}`, { hint, exitCode: 2 });
    });
  }
}
