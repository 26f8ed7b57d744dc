import type { Project } from "@flotilla/compose";
import { type Command, Option } from "commander";
import { createOutput } from "../../create-context.js";
import type { Environment } from "../../options/global-options.js";
import { formatOption } from "../../output/format-option.js";
import { loadComposeProject, withComposeErrors } from "../../projects/load-project.js";

/** The options that print a list instead of the project, with their help. */
const LISTS = {
  services: "print the service names, dependencies first",
  volumes: "print the names of the volumes in use",
  networks: "print the names of the networks in use",
  profiles: "print the profile names",
  images: "print the image of each service",
  environment: "print the variables used for interpolation",
} as const;
type List = keyof typeof LISTS;

interface ConfigOptions extends Partial<Record<List, true>> {
  readonly format?: "json" | "yaml";
  readonly output: string;
  readonly quiet?: true;
}

/** Adds `flotilla compose config`. */
export function addConfig(compose: Command, environment: Environment): void {
  const lists = Object.keys(LISTS) as List[];
  const config = compose
    .command("config [services...]")
    .description("validate the files and print the merged project; needs no cluster")
    .addOption(
      new Option("--format <format>", "format of the project (default: yaml)").choices([
        "yaml",
        "json",
      ]),
    )
    .addOption(formatOption())
    .option("-q, --quiet", "only validate");
  for (const list of lists) {
    const others = lists.filter((other) => other !== list);
    config.addOption(new Option(`--${list}`, LISTS[list]).conflicts(others));
  }
  config.action(async (services: string[], options: ConfigOptions, command: Command) => {
    const project = await loadComposeProject(command, environment, { services });
    const list = lists.find((name) => options[name]);
    if (list === undefined) {
      const { checkProject } = await import("./check-project.js");
      await withComposeErrors(() => checkProject(project));
    }
    if (options.quiet) return;
    const { dependencyOrder } = await import("@flotilla/compose/internal");
    const { formatProject } = await import("@flotilla/compose");
    const output = createOutput(command);
    if (list === undefined) {
      const format = options.format ?? (options.output === "json" ? "json" : "yaml");
      return await output.write(formatProject(project, format));
    }
    const items = itemsOf(list, project, dependencyOrder(project));
    await output.show(items, () => items.map((item) => `${item}\n`).join(""));
  });
}

function itemsOf(list: List, project: Project, services: string[]): readonly string[] {
  switch (list) {
    case "services":
      return services.filter(
        (name) => !project.services[name]?.triggers && !project.services[name]?.hook,
      );
    case "volumes":
    case "networks":
      return Object.keys(project[list]);
    case "profiles":
      return project.profiles;
    case "images":
      return services.flatMap((name) => {
        const { image = `${project.name}-${name}`, hook, build } = project.services[name]!;
        const isOfService = hook && (build || image === project.services[hook.service]?.image);
        return isOfService ? [] : image;
      });
    case "environment":
      return Object.entries(project.environment)
        .map(([name, value]) => `${name}=${value}`)
        .sort();
  }
}
