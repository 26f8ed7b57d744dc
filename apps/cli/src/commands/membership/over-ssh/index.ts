import { type Command, Option } from "commander";
import type { ContextOf } from "../../../command-context.js";
import { withSource } from "../../../distribution/options.js";
import type { Environment } from "../../../options/global-options.js";
import { withFormat } from "../../../output/format-option.js";
import type { SetupOptions } from "./plan.js";

const collect = (value: string, all: readonly string[] = []): string[] => [...all, value];

/** `flotilla machine init` and `add`: set servers up over SSH. */
export function addSshSetup(machine: Command, context: ContextOf, environment: Environment): void {
  withOptions(machine.command("init [server...]"))
    .description(
      "install Flotilla on each [USER@]HOST[:PORT] over SSH, or else on this computer, and create a cluster",
    )
    .action(async (servers: string[], options: SetupOptions, command: Command) => {
      const { init, initHere } = await import("./actions.js");
      if (servers.length === 0) await initHere(options, command, environment);
      else await init(servers, options, command, environment);
    });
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
  return withSource(withFormat(command))
    .option("--name <name>", "the machine's name (default: its host name)")
    .option(
      "--public-ip <ip>",
      "the address at which other machines reach it; also changes that of a machine (default: detected)",
    )
    .option("--set <option=value>", "another option of flotillad; repeatable", collect)
    .option(
      "--open-ports",
      "let ufw or firewalld allow ports 80 and 443, and the cluster's ports from its machines",
    )
    .option("--dry-run", "print the plan and change nothing");
}
