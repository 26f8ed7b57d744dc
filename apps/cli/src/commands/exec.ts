import { unitArgument } from "@flotilla/deploy/internal/units";
import { Command } from "commander";
import type { Context } from "../command-context.js";
import { containerInPlaceOf } from "../containers/names.js";
import { type ExecOptions, exec } from "../exec/exec.js";

/**
 * Creates `flotilla exec`, which runs a command in a service's context and passes on its output and
 * exit code.
 */
export function execCommand(context: (command: Command) => Context): Command {
  return new Command("exec")
    .description("run a command in a service's context: its user, environment and container")
    .argument("<unit>")
    .argument("<command...>", "program and arguments")
    .option("-i, --interactive", "forward standard input and signals to the command")
    .option("-t, --tty", "allocate a terminal; use -it for a shell")
    .option("-m, --machine <id>", "the machine, for a unit that runs on several")
    .action(async (unit: string, argv: string[], options: ExecOptions, command: Command) => {
      const own = context(command);
      const container = await containerInPlaceOf(own.api, unit);
      const name = container?.unit.name ?? unitArgument(unit).name.name;
      const machine = container?.unit.global ? container.state?.machine : undefined;
      await exec(own, name, argv, { ...(machine && { machine }), ...options });
    });
}
