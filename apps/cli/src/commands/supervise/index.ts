import { Command, Option } from "commander";
import { forStream } from "../../output/printable.js";
import type { SuperviseOptions } from "./run.js";

const ROOT_STATE = "/var/lib/flotilla-supervise";
const USER_STATE = ".flotilla-supervise";

/**
 * Creates `flotilla supervise`, which runs a directory of unit files locally, without a cluster.
 */
export function superviseCommand(): Command {
  return new Command("supervise")
    .argument("<dir>", "directory of unit files, in systemd's layout")
    .argument(
      "[units...]",
      "units to start (default: all enabled by [Install] or .wants directories)",
    )
    .description("run a directory of units on this machine, without a cluster, until SIGTERM")
    .addOption(
      new Option("--state <dir>", "directory for journals and runtime state").default(
        process.getuid?.() === 0 ? ROOT_STATE : USER_STATE,
        `${ROOT_STATE} for root, otherwise ${USER_STATE}`,
      ),
    )
    .option("--until-idle", "exit when no unit is running; exit code 1 if a unit failed", false)
    .option(
      "--keep <span>",
      "if this process is killed, keep units running this long for the next one to adopt",
      "0",
    )
    .option("--quiet", "do not print unit output; it is still written to the journals", false)
    .action(async (directory: string, units: string[], options: SuperviseOptions) => {
      const { supervise } = await import("./run.js");
      await supervise(directory, units, options, (line) =>
        process.stdout.write(forStream(process.stdout, `${line}\n`)),
      );
    });
}
