import type { Project } from "@flotilla/compose";
import type { Command } from "commander";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { loadComposeProject } from "./load-project.js";

/** One run of a `flotilla compose` command. */
export interface Invocation {
  readonly context: Context;
  readonly command: Command;
  readonly environment: Environment;
}

/** Tells whether the command was given as `flotilla docker compose`. */
export function isAsDocker({ command }: Invocation): boolean {
  return command.optsWithGlobals<{ asDocker?: boolean }>().asDocker === true;
}

/** Returns the project's name. With `-p` or `COMPOSE_PROJECT_NAME`, no Compose file is needed. */
export async function projectNameOf({ command, environment }: Invocation): Promise<string> {
  const { projectName } = command.optsWithGlobals<{ projectName?: string }>();
  const given = projectName || environment["COMPOSE_PROJECT_NAME"];
  if (!given) return (await loadComposeProject(command, environment, { quiet: true })).name;
  // With a dot, the name would be a prefix of another project's secrets.
  if (/^[a-z0-9][a-z0-9_-]*$/.test(given)) return given;
  throw new CliError(`invalid project name ${JSON.stringify(given)}`, {
    hint: 'use lowercase letters, digits, "-" and "_", and start with a letter or a digit',
    exitCode: 2,
  });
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
