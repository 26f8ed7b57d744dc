import { requested } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import { portablePath } from "@flotilla/deploy/internal";
import { printable } from "../../output/printable.js";
import type { Invocation } from "../invocation.js";
import { type ComposeOptions, loadComposeProject } from "../load-project.js";

/** Warns if `-p` or `COMPOSE_PROJECT_NAME` applies the files of another project to an existing one. */
export async function warnOfOtherDirectory(
  invocation: Invocation,
  { name, directory }: Project,
): Promise<void> {
  const { context, command, environment } = invocation;
  const { projectName } = command.optsWithGlobals<ComposeOptions>();
  if (!projectName && !environment["COMPOSE_PROJECT_NAME"]) return;

  const projects = await context.api.projects.list();
  const target = projects.find((project) => project.name === name);
  if (target?.revision === undefined) return;
  if (target.source?.directory === portablePath(directory)) return;

  // Another checkout of the project, or of the one that it copies, is no mistake.
  const ownName = (await loadUnderOwnName(invocation))?.name;
  if (ownName === undefined || ownName === name || ownName === target.copy?.from) return;
  // If the project's directory is unknown, only another deployed project shows a mistake.
  const isOtherDeployed = projects.some((project) => project.name === ownName);
  if (target.source === undefined && !isOtherDeployed) return;

  const origin = target.source?.directory ?? "another directory";
  const text = `project ${name} was deployed from ${origin}, but this command uses the files in ${directory}`;
  context.warn(requested(printable(`warning: ${text}`)));
}

/** Loads the command's files without the name that the command gives them, if they load. */
export function loadUnderOwnName({
  command,
  environment,
}: Invocation): Promise<Project | undefined> {
  const unnamed = { ...environment, COMPOSE_PROJECT_NAME: undefined };
  const loading = loadComposeProject(command, unnamed, { name: undefined, quiet: true });
  return loading.catch(() => undefined);
}
