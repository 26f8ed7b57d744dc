import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import type { Environment } from "../../options/global-options.js";
import { collect } from "../../options/repeatable-options.js";
import { formatOption } from "../../output/format-option.js";
import { verbAction } from "../../projects/verb-action.js";

/** Adds `flotilla migrate`. Its commands are loaded only when they run. */
export function addMigrate(program: Command, context: ContextOf, environment: Environment): void {
  const action = verbAction(context, environment);
  const migrate = program
    .command("migrate")
    .description("move this server's Compose projects from Docker, or back");
  const add = (name: string, description: string): Command =>
    migrate
      .command(`${name} [projects...]`)
      .description(description)
      .option("--dry-run", "print the plan and change nothing")
      .option("-y, --yes", "do not ask for confirmation")
      .option(
        "--url <url>",
        "also compare this site's status before and after; repeatable",
        collect,
      )
      .addOption(formatOption());

  add(
    "from-docker",
    "move projects, or named containers of docker run, from Docker (default: all projects)",
  )
    .option("--except <project>", "leave a project in Docker; repeatable", collect)
    .action(action(async () => (await import("./actions.js")).fromDocker));
  add("to-docker", "hand projects back with their present data (default: all that moved)")
    .option("--release", "give up the named projects, which are down, and copy no data to Docker")
    .action(action(async () => (await import("./actions.js")).toDocker));
}
