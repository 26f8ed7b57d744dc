import { type Command, Option } from "commander";
import { CliError } from "../../errors.js";

const USE_EXEC = "start a .container file, then use flotilla exec -it UNIT COMMAND";

/** Common options of `docker run` that `flotilla run` lacks, and their replacements. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  "-d, --detach": "write a .container file and run flotilla start FILE",
  "-i, --interactive": USE_EXEC,
  "-t, --tty": USE_EXEC,
  "-v, --volume <mount>": "write a .container file with Volume=, and Type=oneshot in [Service]",
};

/** Makes `run` name the replacement for a Docker option, instead of calling it unknown. */
export function refuseDockerOptions(run: Command): void {
  for (const [flags, hint] of Object.entries(REPLACEMENTS)) {
    const option = new Option(flags).hideHelp();
    run.addOption(option).on(`option:${option.name()}`, () => {
      const message = `run does not support ${option.short} (${option.long})`;
      throw new CliError(message, { hint, exitCode: 2 });
    });
  }
}
