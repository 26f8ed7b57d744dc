import type { DownRequest, UnitInfo } from "@flotilla/client";
import type { Service } from "@flotilla/compose";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { type Container, containersOf, oneOffsOf } from "./containers.js";
import { type DeployedService, isInOthersPod, selectDeployed } from "./deployed.js";
import { deploy, deploymentsOn, olderManagers } from "./deployment/submit.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { ifAbsent } from "./ownership.js";
import { loadComposeProject } from "./project.js";
import { selection, timeoutOption } from "./stop.js";
import { trackContainers, warnOfUnconfirmed } from "./unreachable.js";
import { readSnapshot, type Snapshot } from "./up/cluster-poller.js";
import { keptText, projectVolumes } from "./volumes.js";

/** Options of `flotilla compose down`. */
export interface DownOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly timeout?: string;
  /** `local` selects only the images whose names Compose has generated. */
  readonly rmi?: "local" | "all";
}

/** `flotilla compose down`. */
export async function down(
  invocation: Invocation,
  names: readonly string[],
  { volumes: deletesData = false, dryRun = false, timeout, rmi }: DownOptions,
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
    volumes: named = [],
    kept = [],
    foreign = [],
    spared = new Map<string, string>(),
  } = file ? await projectVolumes(api, file, services) : {};
  for (const volume of foreign) {
    context.warn(`warning: volume ${volume} is kept: project ${project} does not own it`);
  }
  const hasKeys = Object.values(file?.services ?? {}).some(usesStore);
  const removed = services.map(({ service }) => service);
  const request: DownRequest = {
    action: "down",
    keys: hasKeys,
    ...selection(names, timeoutMs),
    ...(deletesData && { volumes: named }),
  };
  // The cluster also deletes checkpoints, and the anonymous volumes of one-off containers.
  const isPlanned = (deletesData || dryRun) && (await deploymentsOn(api, project)) !== undefined;
  const plan = isPlanned ? await api.deployments.plan(project, request).catch(ifAbsent) : undefined;
  const volumes = [...new Set([...named, ...(plan?.volumes ?? [])])];
  const sparedLines = [...spared].flatMap(([name, reason]) =>
    volumes.includes(name) ? [] : `  volume ${name}: kept, because ${reason}\n`,
  );
  const { dropsCheckpoints: checkpoints = [] } = plan ?? {};
  const result = {
    ...{ project, services: removed, volumes, kept },
    ...(checkpoints.length > 0 && { checkpoints }),
    ...(hasKeys && { store: project }),
  };
  const images = rmi ? await imagesToRemove(context, project, services, rmi) : [];
  if (dryRun) {
    for (const warning of plan?.warnings ?? []) context.warn(printable(warning));
    const lines = [
      ...result.services.map((service) => `  remove ${printable(service)}\n`),
      ...oneOffs.map(({ name }) => `  remove ${printable(name)}\n`),
      ...volumes.map((volume) => `  delete volume ${volume}\n`),
      ...sparedLines,
      ...checkpoints.map((revision) => `  delete the checkpoint of revision ${revision}\n`),
      ...images.map((image) => `  remove image ${printable(image)}\n`),
      hasKeys ? "  delete the project's keys in the store\n" : "",
      keptText(kept),
    ];
    return output.show(result, () => `${lines.join("")}Dry run: nothing was changed.\n`);
  }
  const containers = [...containersOf(services, snapshot), ...oneOffs];
  const findUnconfirmed = await trackContainers(api, containers);
  const deleted = await remove(context, project, request, { services, oneOffs, snapshot });
  for (const volume of deleted) await output.say(`  volume ${volume}: deleted\n`);
  for (const line of sparedLines) await output.say(line);
  for (const one of checkpoints) await output.say(`  checkpoint of revision ${one}: deleted\n`);
  for (const image of images) {
    await api.images.remove(image).then(
      () => output.say(`  image ${printable(image)}: removed\n`),
      (error: Error) => context.warn(printable(`warning: ${image} is kept: ${error.message}`)),
    );
  }
  if (hasKeys) await output.say("  keys in the store: deleted\n");
  const unconfirmed = await findUnconfirmed();
  warnOfUnconfirmed(context, unconfirmed);
  const mayRun = [...new Set(unconfirmed.map(({ container }) => container.name))];
  await output.show({ ...result, ...(mayRun.length > 0 && { unconfirmed: mayRun }) }, () => {
    if (services.length + oneOffs.length + volumes.length === 0) {
      return `Project ${project} is not deployed.\n${keptText(kept)}`;
    }
    const subject = summaryOf(project, names, mayRun);
    return `${subject}.${deletesData ? "" : " Volumes are kept."}\n${keptText(kept)}`;
  });
}

/** A copy shares the names of its other images with its source, which may be down and need them. */
async function imagesToRemove(
  { api, warn }: Context,
  project: string,
  services: readonly DeployedService[],
  rmi: NonNullable<DownOptions["rmi"]>,
): Promise<string[]> {
  const all = [
    ...new Set(services.flatMap(({ units }) => units.flatMap((one) => one.image ?? []))),
  ];
  const generated = all.filter((image) => image.startsWith(`localhost/${project}-`));
  if (rmi === "local") return generated;
  const from = (await api.projects.get(project).catch(ifAbsent))?.copy?.from;
  if (from === undefined) return all;
  for (const image of all.filter((one) => !generated.includes(one))) {
    warn(printable(`warning: ${image} is kept: project ${from} may need it`));
  }
  return generated;
}

function summaryOf(project: string, names: readonly string[], mayRun: readonly string[]): string {
  if (names.length + mayRun.length === 0) return `Project ${project} is down`;
  const removed = `Removed ${names.length === 0 ? `project ${project}` : names.join(", ")}`;
  if (mayRun.length === 0) return removed;
  return `${removed}, but ${printable(mayRun.join(", "))} may still run`;
}

/** The containers that `down` removes, as the client has read them. */
export interface Removed {
  readonly services: readonly DeployedService[];
  readonly oneOffs: readonly Container[];
  readonly snapshot: Snapshot;
}

/** Resolves to the volumes that were deleted. */
async function remove(
  context: Context,
  project: string,
  request: DownRequest,
  removed: Removed,
): Promise<readonly string[]> {
  const { api } = context;
  if ((await deploymentsOn(api, project)) === undefined) {
    await (await olderManagers()).removeProject(context, project, request, removed);
    return request.volumes ?? [];
  }
  // A deployment would create the project.
  const isEmpty = removed.services.length + removed.oneOffs.length === 0 && !request.keys;
  if (isEmpty && !(await api.projects.get(project).catch(ifAbsent))) return [];
  return (await deploy(context, project, request)).plan.volumes;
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
