// A script's `docker compose` must reach the same services after a move as under Docker.
import type { Project } from "@flotilla/compose";
import { deployedServices } from "@flotilla/deploy/internal";
import type { Invocation } from "../../projects/invocation.js";
import {
  type ComposeOptions,
  isMissingComposeFile,
  loadComposeProject,
} from "../../projects/load-project.js";

/** Tells whether a command has `-p` without `-f`. Docker then reads no file, and takes all containers. */
export function hasOnlyName({ command }: Invocation): boolean {
  const { projectName, file = [] } = command.optsWithGlobals<ComposeOptions>();
  return Boolean(projectName) && file.length === 0;
}

/** Returns the names of a project's deployed services. */
export async function allServices({ context }: Invocation, project: string): Promise<string[]> {
  return [...deployedServices(await context.api.units(), project).keys()];
}

/**
 * Returns the deployed services that Docker's `down` would remove, or undefined if it would remove all.
 * It keeps those of inactive profiles, and orphans unless it has `--remove-orphans`.
 */
export async function removedByDocker(
  invocation: Invocation,
  project: string,
  options: { readonly removeOrphans?: boolean },
): Promise<string[] | undefined> {
  const file = await loadAsDocker(invocation);
  if (file === undefined) return undefined;

  // Docker's `down` reads this variable before `.env`.
  const variable = invocation.environment["COMPOSE_REMOVE_ORPHANS"] ?? "";
  const removesOrphans = options.removeOrphans || /^(?:1|t|true|y)$/i.test(variable.trim());
  const isRemoved = (service: string): boolean =>
    Object.hasOwn(file.services, service) ||
    (removesOrphans && !file.disabledServices.includes(service));

  const deployed = await allServices(invocation, project);
  return deployed.every(isRemoved) ? undefined : deployed.filter(isRemoved);
}

/** Loads the files that Docker would read. Rejects if they have an error, as the next `up` would too. */
async function loadAsDocker(invocation: Invocation): Promise<Project | undefined> {
  if (hasOnlyName(invocation)) return undefined;
  const { command, environment } = invocation;
  try {
    return await loadComposeProject(command, environment, { quiet: true });
  } catch (error) {
    // COMPOSE_PROJECT_NAME works without a file too.
    if (isMissingComposeFile(error)) return undefined;
    throw error;
  }
}
