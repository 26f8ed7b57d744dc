import type { Project } from "@flotilla/compose";
import { messageOf } from "@flotilla/internal";
import { printable } from "../../output/printable.js";
import { containersOf, isStopped, oneOffsOf, readTargets, type Targets } from "./containers.js";
import { deployedServices, timerOf } from "./deployed.js";
import type { Invocation } from "./invocation.js";
import { type ComposeOptions, loadComposeProject } from "./project.js";

/** The services that a command for existing containers applies to. */
export interface Scope extends Targets {
  /** The services to name in a request. Empty means all, unless `isEmpty` is set. */
  readonly names: readonly string[];
  /** The project has services, but none that the command selects. */
  readonly isEmpty: boolean;
  /** The services that were left out although the command names none. */
  readonly omitted: readonly string[];
}

/**
 * Reads the named services. As in Docker, a command that names none applies to the active services of the
 * Compose file, and so leaves orphans and the services of other profiles alone.
 */
export async function readScope(invocation: Invocation, names: readonly string[]): Promise<Scope> {
  const targets = await readTargets(invocation, names);
  const whole = { ...targets, names, isEmpty: false, omitted: [] };
  const file = names.length === 0 ? await selectingFile(invocation) : undefined;
  if (file === undefined) return whole;
  const isActive = (service: string): boolean => Object.hasOwn(file.services, service);
  const existing = [
    ...new Set([...targets.services, ...oneOffsOf(targets, [])].map(({ service }) => service)),
  ];
  if (existing.every(isActive)) return whole;
  return {
    ...targets,
    services: targets.services.filter(({ service }) => isActive(service)),
    // A deployment that comes first may create more of them.
    names: Object.keys(file.services),
    isEmpty: !existing.some(isActive),
    omitted: existing.filter((service) => !isActive(service)),
  };
}

/** Loads the Compose file, unless `-p` without `-f` has selected the whole project. */
async function selectingFile(invocation: Invocation): Promise<Project | undefined> {
  const { command, environment, context } = invocation;
  const { projectName, file = [] } = command.optsWithGlobals<ComposeOptions>();
  if (projectName && file.length === 0) return undefined;
  // The project's name is known by now, so it was either given, or the file has loaded.
  return loadComposeProject(command, environment, { quiet: true }).catch((error: unknown) => {
    if (file.length === 0) return undefined;
    context.warn(printable(`warning: all services are selected: ${messageOf(error)}`));
    return undefined;
  });
}

/** Warns of the services that keep running because `stop` or `kill` has left them out. */
export function warnOfOmitted({ context }: Invocation, scope: Scope): void {
  const { project, snapshot, omitted } = scope;
  const deployed = deployedServices(snapshot.units, project);
  for (const name of omitted) {
    const service = deployed.get(name);
    const containers = [
      ...containersOf(service ? [service] : [], snapshot),
      ...oneOffsOf(scope, [name]),
    ];
    const isScheduled = service !== undefined && timerOf(service)?.desired === "launched";
    if (containers.every(isStopped) && !isScheduled) continue;
    const reason = "it is not an active service of the Compose file, and was not named";
    context.warn(printable(`warning: ${name} keeps running: ${reason}`));
  }
}
