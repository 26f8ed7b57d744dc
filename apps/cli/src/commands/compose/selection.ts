// Reads the facts from which the cluster selects the services of a command for existing containers.

import type { CommandScope, ServiceSelection } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import { fetchSourceInfo, loadsWithoutOptions } from "@flotilla/deploy/internal";
import { isForwarded } from "@flotilla/deploy/internal/light";
import { messageOf } from "@flotilla/internal";
import { printable } from "../../output/printable.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { type ComposeOptions, loadComposeProject } from "../../projects/load-project.js";
import { loadUnderOwnName } from "../../projects/source/other-directory.js";
import { allServices, hasOnlyName } from "./forwarded.js";
import { refuseForbiddenJobs } from "./run-jobs.js";

/** Returns the fields of a request for the named services, or for the active ones if none is named. */
export async function readSelection(
  invocation: Invocation,
  names: readonly string[],
): Promise<ServiceSelection> {
  if (names.length === 0 && isForwarded(invocation.environment) && hasOnlyName(invocation)) {
    return { scope: { active: await allServices(invocation, await projectNameOf(invocation)) } };
  }
  const file = await selectingFile(invocation, names);
  const scope = file ? scopeOf(file) : scopeWithoutFile(invocation);
  return { ...(names.length > 0 && { services: names }), scope };
}

/** Like {@link readSelection}, with the file's `restart: true`. Naming a service activates its profiles. */
export async function readRestartSelection(
  invocation: Invocation,
  names: readonly string[],
): Promise<ServiceSelection> {
  const { command, environment } = invocation;
  const selection = await readSelection(invocation, names);
  const { active } = selection.scope ?? {};
  if (names.length === 0 || active === undefined) return selection;
  // A service of another profile may lack its `env_file`.
  const options = { profiles: ["*"], quiet: true };
  const file = await loadComposeProject(command, environment, options).catch(() => undefined);
  if (file === undefined) return selection;
  refuseForbiddenJobs(file, names);
  const activated = names.flatMap((name) => file.services[name]?.profiles ?? []);
  const services = Object.entries(file.services).filter(
    ([name, { profiles = [] }]) =>
      active.includes(name) || profiles.some((one) => activated.includes(one)),
  );
  const rules = services.map(([name, { depends_on = {} }]) => [
    name,
    Object.keys(depends_on).filter((other) => depends_on[other]?.restart),
  ]);
  const scope = {
    active: services.map(([name]) => name),
    restartsAfter: Object.fromEntries(rules),
  };
  return { ...selection, scope };
}

/** Returns the active and the inactive services of a file. */
export function scopeOf(file: Project | undefined): CommandScope {
  return file ? { active: Object.keys(file.services), inactive: file.disabledServices } : {};
}

/** Returns the profiles that `--profile` or the shell's `COMPOSE_PROFILES` name, if either is set. */
export function givenProfiles({ command, environment }: Invocation): string[] | undefined {
  const { profile = [] } = command.optsWithGlobals<ComposeOptions>();
  if (profile.length > 0) return profile;
  return environment["COMPOSE_PROFILES"]?.split(/[,\s]+/).filter(Boolean);
}

/** Returns the command's own profiles. The cluster takes the other facts from the project's source. */
function scopeWithoutFile(invocation: Invocation): CommandScope {
  const profiles = givenProfiles(invocation);
  return profiles === undefined ? {} : { profiles };
}

/** Loads the current directory's files, if they are those of the named project. */
async function loadIfOwnDirectory(
  invocation: Invocation,
  name: string,
): Promise<Project | undefined> {
  const found = await loadUnderOwnName(invocation);
  if (found?.name !== name) return undefined;
  const source = await fetchSourceInfo(invocation.context.api, name);
  return loadsWithoutOptions(source) ? found : undefined;
}

/** Loads the Compose file of the command's project, if the command has one. */
async function selectingFile(
  invocation: Invocation,
  names: readonly string[],
): Promise<Project | undefined> {
  const { command, environment, context } = invocation;
  const { projectName, file = [] } = command.optsWithGlobals<ComposeOptions>();
  if (projectName && file.length === 0) return loadIfOwnDirectory(invocation, projectName);
  // The project's name is known by now, so it was either given, or the file has loaded.
  return loadComposeProject(command, environment, { quiet: true }).catch((error: unknown) => {
    if (file.length === 0 || names.length > 0) return undefined;
    context.warn(
      harmless(
        printable(`warning: the services are selected as they were deployed: ${messageOf(error)}`),
      ),
    );
    return undefined;
  });
}
