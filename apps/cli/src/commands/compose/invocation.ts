import type { Project } from "@flotilla/compose";
import type { Command } from "commander";
import type { Context } from "../../context.js";
import type { Environment } from "../../global-options.js";
import { loadComposeProject } from "./project.js";

/** One run of a `flotilla compose` command. */
export interface Invocation {
  readonly context: Context;
  readonly command: Command;
  readonly environment: Environment;
}

/** Returns the project's name. With `-p`, no Compose file is needed. */
export async function projectNameOf({ command, environment }: Invocation): Promise<string> {
  const { projectName } = command.optsWithGlobals<{ projectName?: string }>();
  return projectName ?? (await loadComposeProject(command, environment, { quiet: true })).name;
}

/**
 * Loads the whole project, and the names of the given services and their dependencies. A service's
 * unit depends on the other services, so it must not be converted from a selection.
 */
export async function loadWithSelection(
  { command, environment }: Invocation,
  services: readonly string[],
): Promise<{ readonly project: Project; readonly selected: ReadonlySet<string> }> {
  const quiet = services.length > 0;
  const selection = await loadComposeProject(command, environment, { services, quiet });
  const selected = new Set(Object.keys(selection.services));
  if (services.length === 0) return { project: selection, selected };
  const profiles = Object.values(selection.services).flatMap((service) => service.profiles ?? []);
  return { project: await loadComposeProject(command, environment, { profiles }), selected };
}
