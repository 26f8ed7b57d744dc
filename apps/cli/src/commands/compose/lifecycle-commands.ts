import { type Command, Option } from "commander";
import type { ContextOf } from "../../context.js";
import type { Environment } from "../../global-options.js";
import { tells } from "../../output/format-option.js";
import { collect, escapingErrors } from "../images/shared.js";
import type { Invocation } from "./invocation.js";
import { withComposeErrors } from "./project.js";

/** Adds `up`, `down`, `ps`, `logs`, `exec` and `convert`. Their code is loaded when they run. */
export function addLifecycleCommands(
  compose: Command,
  contextOf: ContextOf,
  environment: Environment,
): void {
  const action =
    (run: (invocation: Invocation, args: string[], options: never) => Promise<void>) =>
    (...given: unknown[]): Promise<void> => {
      const command = given.at(-1) as Command;
      const invocation = { context: contextOf(command), command, environment };
      const args = command.processedArgs.flat();
      return escapingErrors(
        withComposeErrors(() => run(invocation, args, command.opts() as never)),
      );
    };

  tells(compose.command("up [services...]"))
    .description("build, create and update services, and wait until they are healthy")
    .option("-d, --detach", "accepted for compatibility: up always waits and then exits")
    .addOption(new Option("--wait").hideHelp())
    .option("--wait-timeout <seconds>", "time limit for a replica to become healthy")
    .option("--dry-run", "print the plan and change nothing")
    .option("--build", "build images even if the cluster has them")
    .option("--no-build", "never build images")
    .addOption(
      new Option("--pull <policy>", "when to pull images").choices(["always", "missing", "never"]),
    )
    .option("--force-recreate", "replace containers and run jobs even if they are unchanged")
    .option("--no-deps", "leave the dependencies of the named services alone")
    .option("--remove-orphans", "remove services that the Compose file no longer defines")
    .option("--scale <service=count>", "number of replicas; may be repeated", collect)
    .action(action(async (...given) => (await import("./up/index.js")).up(...given)));
  tells(compose.command("down [services...]"))
    .description("stop and remove services; volumes are kept")
    .option("-v, --volumes", "also delete the project's volumes and their data")
    .option("--dry-run", "print what would be removed and change nothing")
    .addOption(new Option("--remove-orphans").hideHelp())
    .action(action(async (...given) => (await import("./down.js")).down(...given)));
  tells(compose.command("ps [services...]"))
    .description("list the project's containers")
    .addOption(new Option("-a, --all").hideHelp())
    .option("-q, --quiet", "print only unit names")
    .action(action(async (...given) => (await import("./ps.js")).ps(...given)));
  tells(compose.command("logs [services...]"))
    .description("print the output of services from all machines")
    .option("-f, --follow", "keep printing new lines")
    .option("-n, --tail <lines>", "number of lines per container, or all", "all")
    .option("--since <time>", "a timestamp, or a time span such as 10min")
    .option("-t, --timestamps", "print timestamps")
    .option("--no-log-prefix", "do not print the container's name")
    .action(action(async (...given) => (await import("./logs.js")).logs(...given)));
  compose
    .command("exec <service> <command...>")
    .description("run a command in a service's container")
    .option("--index <number>", "the replica; default: the first that runs")
    .option("-m, --machine <name>", "the machine, for a global service")
    .option("-T, --no-tty", "do not allocate a terminal")
    .addOption(new Option("-t, --tty").hideHelp())
    .addOption(new Option("-i, --interactive").hideHelp())
    .action(action(async (...given) => (await import("./exec.js")).execInService(...given)));
  tells(compose.command("convert [services...]"))
    .description("print the units that up would submit; needs no cluster")
    .action(action(async (given, names) => (await import("./convert.js")).convert(given, names)));
}
