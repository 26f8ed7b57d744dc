import { type Command, Option } from "commander";
import type { ContextOf } from "../../../context.js";
import type { Environment } from "../../../global-options.js";
import { withFormat } from "../../../output/format-option.js";
import type { SetupOptions } from "./actions.js";

const collect = (value: string, all: readonly string[] = []): string[] => [...all, value];

/** `flotilla machine init` and `add`: set servers up over SSH. */
export function addSshSetup(machine: Command, context: ContextOf, environment: Environment): void {
  withOptions(machine.command("init <server>"))
    .description("install Flotilla on [USER@]HOST[:PORT] over SSH, and create a cluster there")
    .action(async (server: string, options: SetupOptions, command: Command) =>
      (await import("./actions.js")).init(server, options, command, environment),
    );
  withOptions(machine.command("add <server...>"))
    .description("install Flotilla on each [USER@]HOST[:PORT] over SSH, and add it to the cluster")
    .addOption(
      new Option("--role <role>", "role of the machines; auto adds managers until there are three")
        .choices(["auto", "manager", "worker"])
        .default("auto"),
    )
    .action(async (servers: string[], options: SetupOptions, command: Command) =>
      (await import("./actions.js")).add(servers, options, command, context(command), environment),
    );
}

function withOptions(command: Command): Command {
  return withFormat(command)
    .option("--name <name>", "the machine's name (default: its host name)")
    .option("--public-ip <ip>", "the address at which other machines reach it (default: detected)")
    .option("--set <option=value>", "another option of flotillad; repeatable", collect)
    .option(
      "--archive <file>",
      "flotilla-VERSION-linux-ARCH.tar.gz to install, one for each CPU (default: this installation)",
      collect,
    )
    .option("--node-mirror <url>", "source of Node for the servers", "https://nodejs.org/dist")
    .option("--dry-run", "print the plan and change nothing");
}
