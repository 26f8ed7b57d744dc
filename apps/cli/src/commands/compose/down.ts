import type { Client, UnitInfo } from "@flotilla/client";
import type { Service } from "@flotilla/compose";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { removeAnonymousVolumes } from "../images/one-off.js";
import { containersOf, oneOffsOf } from "./containers.js";
import { inStopOrder, readDependencies } from "./dependencies.js";
import { type DeployedService, destroyUnits, isInOthersPod, selectDeployed } from "./deployed.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { loadComposeProject } from "./project.js";
import { STOP_MS, setStopTimeouts, timeoutOption } from "./stop.js";
import { removeUnusedFiles } from "./stored-files.js";
import { ClusterPoller, readSnapshot } from "./up/cluster-poller.js";
import { keptText, projectVolumes, removeProjectVolume } from "./volumes.js";

/** Options of `flotilla compose down`. */
export interface DownOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly timeout?: string;
}

/** `flotilla compose down`. */
export async function down(
  invocation: Invocation,
  names: readonly string[],
  { volumes: deletesData = false, dryRun = false, timeout }: DownOptions,
): Promise<void> {
  const { context, command, environment } = invocation;
  const { api, output } = context;
  const timeoutMs = timeoutOption(timeout);
  if (deletesData && names.length > 0) {
    const hint = "delete single volumes with flotilla volume rm";
    throw new CliError("--volumes applies to a whole project", { hint, exitCode: 2 });
  }
  // Only the file says which volumes are those of the active profiles.
  const file = deletesData ? await loadComposeProject(command, environment) : undefined;
  const project = file?.name ?? (await projectNameOf(invocation));
  const snapshot = await readSnapshot(api);
  const { units } = snapshot;
  const oneOffs = oneOffsOf({ project, snapshot }, names);
  const services = selectDeployed(units, project, names);
  refusePartsOfPods(services, units);
  const {
    volumes = [],
    kept = [],
    foreign = [],
  } = file ? await projectVolumes(api, file, services) : {};
  for (const volume of foreign) {
    context.warn(`warning: volume ${volume} is kept: project ${project} does not own it`);
  }
  const hasKeys = Object.values(file?.services ?? {}).some(usesStore);
  const removed = services.map(({ service }) => service);
  const result = { project, services: removed, volumes, kept, ...(hasKeys && { store: project }) };
  if (dryRun) {
    const lines = [
      ...result.services.map((service) => `  remove ${printable(service)}\n`),
      ...oneOffs.map(({ name }) => `  remove ${printable(name)}\n`),
      ...volumes.map((volume) => `  delete volume ${volume}\n`),
      hasKeys ? "  delete the project's keys in the store\n" : "",
      keptText(kept),
    ];
    return output.show(result, () => `${lines.join("")}Dry run: nothing was changed.\n`);
  }
  using poller = new ClusterPoller(api);
  await setStopTimeouts(context, [...oneOffs, ...containersOf(services, snapshot)], timeoutMs);
  const oneOffUnits = oneOffs.map(({ unit }) => unit.name);
  await destroyAndWait(api, oneOffUnits, poller);
  for (const { name } of oneOffs) await output.say(`  ${printable(name)}: removed\n`);
  await removeServices(context, services, poller, timeoutMs);
  if (deletesData) await removeAnonymousVolumes(api, oneOffUnits);
  await removeUnusedFiles(api, project);
  for (const volume of volumes) {
    await removeProjectVolume(api, project, volume);
    await output.say(`  volume ${volume}: deleted\n`);
  }
  if (hasKeys) {
    await api.stores.remove(project);
    await output.say("  keys in the store: deleted\n");
  }
  await output.show(result, () => {
    if (services.length + oneOffs.length + volumes.length === 0) {
      return `Project ${project} is not deployed.\n${keptText(kept)}`;
    }
    const subject =
      names.length === 0 ? `Project ${project} is down` : `Removed ${names.join(", ")}`;
    return `${subject}.${deletesData ? "" : " Volumes are kept."}\n${keptText(kept)}`;
  });
}

/** Destroys services and waits until they have stopped. Dependants stop first. */
export async function removeServices(
  { api, output }: Context,
  services: readonly DeployedService[],
  poller: ClusterPoller,
  timeoutMs = 0,
): Promise<void> {
  const whole = services.filter((one) => !isInOthersPod(one));
  const batches = inStopOrder(await readDependencies(api, whole));
  for (const batch of [...batches, services.filter(isInOthersPod)]) {
    const units = batch.flatMap((service) => service.units);
    // Containers go with their pod.
    const names = units.filter(({ pod }) => pod === undefined).map(({ name }) => name);
    const others = units.map(({ name }) => name);
    await destroyAndWait(api, names, poller, { others, timeoutMs });
    for (const { service } of batch) await output.say(`  ${printable(service)}: removed\n`);
  }
}

/** Destroys units, and waits until no machine has them or the `others`. */
export async function destroyAndWait(
  api: Client,
  names: readonly string[],
  poller: ClusterPoller,
  { others = [], timeoutMs = 0 }: { others?: readonly string[]; timeoutMs?: number } = {},
): Promise<void> {
  const awaited = new Set([...names, ...others]);
  await destroyUnits(api, names);
  const deadline = performance.now() + STOP_MS + timeoutMs;
  while (awaited.size > 0) {
    const left = (await poller.next()).states.find(({ name }) => awaited.has(name));
    if (left === undefined) return;
    if (performance.now() < deadline) continue;
    throw new CliError(`timed out waiting for ${left.name} to stop`, {
      code: "timeout",
      hint: "run the command again to remove the remaining services",
    });
  }
}

function usesStore(service: Service): boolean {
  return `${(service["x-flotilla"] as { store?: unknown } | undefined)?.store}` === "true";
}

function refusePartsOfPods(services: readonly DeployedService[], all: readonly UnitInfo[]): void {
  for (const { service, units } of services.filter(isInOthersPod)) {
    const owner = all.find(({ name }) => name === units[0]?.pod)?.compose?.service;
    if (owner === undefined || services.some((one) => one.service === owner)) continue;
    throw new CliError(`cannot remove ${service} alone: it runs in the pod of ${owner}`, {
      hint: `remove ${owner} too, or delete ${service} from the Compose file and run up`,
    });
  }
}
