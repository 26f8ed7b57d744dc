import type { LoadProject } from "@flotilla/deploy";
import { type Selection, selectServices } from "@flotilla/deploy/internal";
import type { Command } from "commander";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { loadComposeProject, printLoadWarnings } from "./load-project.js";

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

/** Returns the name that `-p` or `COMPOSE_PROJECT_NAME` gives. */
export function givenProjectName({ command, environment }: Invocation): string | undefined {
  const { projectName } = command.optsWithGlobals<{ projectName?: string }>();
  return projectName || environment["COMPOSE_PROJECT_NAME"];
}

/** Returns the project's name. With `-p` or `COMPOSE_PROJECT_NAME`, no Compose file is needed. */
export async function projectNameOf(invocation: Invocation): Promise<string> {
  const { command, environment } = invocation;
  const given = givenProjectName(invocation);
  if (!given) return (await loadComposeProject(command, environment, { quiet: true })).name;
  // With a dot, the name would be a prefix of another project's secrets.
  if (/^[a-z0-9][a-z0-9_-]*$/.test(given)) return given;
  throw new CliError(`invalid project name ${JSON.stringify(given)}`, {
    hint: 'use lowercase letters, digits, "-" and "_", and start with a letter or a digit',
    exitCode: 2,
  });
}

/** Returns the function that loads the command's files without printing their warnings. */
export function loaderOf({ command, environment }: Invocation): LoadProject {
  return (choice) => loadComposeProject(command, environment, { ...choice, quiet: true });
}

/** Loads the whole project and prints its warnings, and finds the given services and their dependencies. */
export async function loadWithSelection(
  invocation: Invocation,
  services: readonly string[],
): Promise<Selection> {
  const selection = await selectServices(loaderOf(invocation), services);
  await printLoadWarnings(selection.project);
  return selection;
}
