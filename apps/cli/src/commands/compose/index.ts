import { type Command, Option } from "commander";
import type { ContextOf } from "../../command-context.js";
import type { Environment } from "../../options/global-options.js";
import { verbAction } from "../../projects/verb-action.js";
import { addConfig } from "./config.js";
import { addContainerCommands } from "./container-commands.js";
import { addLifecycleCommands } from "./lifecycle-commands.js";
import { addUnsupported } from "./unsupported.js";

/** Adds `flotilla compose`. Its commands import `@flotilla/compose` only when they run. */
export function addCompose(program: Command, context: ContextOf, environment: Environment): void {
  const collect = (value: string, previous: string[] = []): string[] => [...previous, value];
  const compose = program
    .command("compose")
    .description("run an application from Compose files")
    .enablePositionalOptions()
    .option("-f, --file <file>", "Compose file, or - for standard input; repeat to merge", collect)
    .option("-p, --project-name <name>", "project name (default: name: or the directory's name)")
    .option("--profile <name>", "enable a profile; repeatable", collect)
    .option(
      "--env-file <file>",
      "read variables from this file instead of .env; repeatable",
      collect,
    )
    .option(
      "--project-directory <path>",
      "base of relative paths (default: the first file's directory)",
    )
    // `flotilla docker compose` sets it, for Docker's names, IDs and version text.
    .addOption(new Option("--as-docker").hideHelp());
  const action = verbAction(context, environment);
  addLifecycleCommands(compose, action);
  addContainerCommands(compose, action);
  addConfig(compose, environment);
  addUnsupported(compose);
}
