import type { Context } from "../../context.js";
import { printable } from "../../output/printable.js";
import { removeAnonymousVolumes } from "../images/one-off.js";
import { confirm } from "./confirm.js";
import {
  type Container,
  containersOf,
  isStopped,
  oneOffsOf,
  readTargets,
  type Targets,
} from "./containers.js";
import { readDependencies } from "./dependencies.js";
import { isTimer, selectDeployed, timerOf } from "./deployed.js";
import { destroyAndWait } from "./destroy.js";
import { removeUnusedFiles } from "./down.js";
import type { Invocation } from "./invocation.js";
import { stop } from "./stop.js";
import { ClusterPoller } from "./up/cluster-poller.js";

/** Options of `flotilla compose rm`. */
export interface RmOptions {
  readonly force?: boolean;
  readonly stop?: boolean;
  readonly volumes?: boolean;
}

/** `flotilla compose rm`. */
export async function rm(
  invocation: Invocation,
  names: readonly string[],
  options: RmOptions,
): Promise<void> {
  const { context } = invocation;
  const { output, warn } = context;
  if (options.stop) await stop(invocation, names, {});
  const targets = await readTargets(invocation, names);
  const containers = [
    ...(await removable(context, targets)),
    ...oneOffsOf(targets, names).filter(isStopped),
  ];
  if (containers.length === 0) return warn("No stopped containers");
  const shown = [...new Set(containers.map(({ name }) => printable(name)))];
  await output.say(`Going to remove ${shown.join(", ")}\n`);
  if (!options.force && !(await confirm())) return;
  await removeContainers(context, targets, containers, options.volumes === true);
  for (const name of shown) await output.say(`  ${name}: removed\n`);
}

/** Destroys containers, and the templates and timers of services that then have none. */
export async function removeContainers(
  context: Context,
  targets: Targets,
  containers: readonly Container[],
  withVolumes: boolean,
): Promise<void> {
  const { api } = context;
  const units = new Set(containers.map(({ unit }) => unit.pod ?? unit.name));
  const templates = targets.services
    .filter(({ instances }) => instances.length > 0)
    .filter(({ instances }) => instances.every(({ name, pod }) => units.has(pod ?? name)))
    .flatMap((one) =>
      one.units.filter(({ name, pod }) => (name.includes("@.") || isTimer(name)) && !pod),
    );
  const all = [...units, ...templates.map(({ name }) => name)];
  using poller = new ClusterPoller(api);
  await destroyAndWait(api, all, poller);
  if (withVolumes) {
    await removeAnonymousVolumes(
      api,
      containers.map(({ unit }) => unit.name),
    );
  }
  await removeUnusedFiles(context, targets.project);
}

/** Returns the stopped containers of the services that are chosen, and that nothing else needs. */
export async function removable(
  { api, warn }: Context,
  targets: Targets,
  isChosen: (container: Container) => boolean = () => true,
): Promise<Container[]> {
  const { project, snapshot, services } = targets;
  const deployed = selectDeployed(snapshot.units, project, []);
  const dependencies = await readDependencies(api, deployed);
  // A scheduled job is between two runs, not stopped.
  const unscheduled = services.filter((service) => timerOf(service)?.desired !== "launched");
  const stopped = containersOf(unscheduled, snapshot).filter(isStopped).filter(isChosen);
  const staying = containersOf(deployed, snapshot).filter(
    (one) =>
      !isStopped(one) || !isChosen(one) || !services.some(({ service }) => service === one.service),
  );
  const needs = (one: Container, job: string): boolean =>
    [...dependencies].some(
      ([{ service }, others]) =>
        service === one.service && others.some((each) => each.service === job),
    );
  return stopped.filter(({ name, service, unit, status }) => {
    const mate = staying.find((one) => (one.unit.pod ?? one.unit.name) === (unit.pod ?? unit.name));
    const dependant = status === "completed" && staying.find((one) => needs(one, service));
    if (mate) warn(printable(`warning: ${name} is kept: it is removed only with ${mate.name}`));
    else if (dependant)
      warn(printable(`warning: ${name} is kept: ${dependant.name} needs it to start`));
    return !mate && !dependant;
  });
}
