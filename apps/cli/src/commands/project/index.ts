import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { withFormat } from "../../output/format-option.js";
import type { GrantOptions } from "./actions.js";

const actions = (): Promise<typeof import("./actions.js")> => import("./actions.js");

/** Adds `flotilla project`. Its code is loaded when it runs. */
export function addProjects(program: Command, context: ContextOf): void {
  const project = program
    .command("project")
    .description(
      "list Compose projects and folders, and grant them host names, ports and resources",
    );
  const named = (usage: string, description: string, verb: "show" | "create" | "remove"): Command =>
    withFormat(project.command(usage))
      .description(description)
      .action(async (name: string, _: unknown, command: Command) =>
        (await actions())[verb](context(command), name),
      );
  const changing = (verb: "grant" | "revoke", description: string): Command =>
    withResources(withFormat(project.command(`${verb} <project>`)))
      .description(description)
      .action(async (name: string, options: GrantOptions, command: Command) =>
        (await actions()).changeGrants(context(command), verb, name, options),
      );
  withFormat(project.command("ls"))
    .alias("list")
    .description("list the projects")
    .option("--no-legend", "omit the heading")
    .action(async (_: unknown, command: Command) => (await actions()).list(context(command)));
  named("show <project>", "show a project's resources, grants and limits", "show").alias("inspect");
  named("create <project>", "create a project before its first compose up", "create");
  changing("grant", "let a project's limited callers use more, or set its limits")
    .option("--cpu <cpus>", "limit on the sum of its containers' CPU limits, such as 2.5")
    .option("--memory <size>", "limit on the sum of its containers' memory limits, such as 4G");
  changing(
    "revoke",
    "remove grants or limits; stops containers that use such a volume, network, port or host",
  )
    .option("--cpu", "remove the CPU limit")
    .option("--memory", "remove the memory limit");
  named("rm <project>", "remove a project that is down; its volumes stay", "remove").alias(
    "remove",
  );
}

function withResources(command: Command): Command {
  const collect = (value: string, previous: string[] = []): string[] => [...previous, value];
  return command
    .option("--host <name>", "host name for ingress, or *.DOMAIN; repeatable", collect)
    .option("--port <port>", "published port or range, such as 53/udp; repeatable", collect)
    .option(
      "--volume <name>",
      "shared volume, or a path that a clone may read; repeatable",
      collect,
    )
    .option("--secret <name>", "shared secret; repeatable", collect)
    .option("--config <name>", "shared config file; repeatable", collect)
    .option("--network <name>", "shared network; repeatable", collect)
    .option("--image <name>", "image of the cluster, with all its tags; repeatable", collect)
    .option("--copy-of <project>", "project that it may clone; repeatable", collect)
    .option("--images-from <project>", "project whose images it may deploy; repeatable", collect);
}
