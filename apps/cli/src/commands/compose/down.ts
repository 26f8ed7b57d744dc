import type { UnitInfo } from "@flotilla/client";
import { parseUnitFile } from "@flotilla/units";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { type DeployedService, destroyUnits, isInOthersPod, selectDeployed } from "./deployed.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { loadComposeProject } from "./project.js";
import { removeUnusedFiles } from "./stored-files.js";
import { ClusterPoller } from "./up/cluster-poller.js";
import { keptText, projectVolumes } from "./volumes.js";

/** Options of `flotilla compose down`. */
export interface DownOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
}

const STOP_MS = 600_000;

/** `flotilla compose down`. */
export async function down(
  invocation: Invocation,
  names: readonly string[],
  { volumes: deletesData = false, dryRun = false }: DownOptions,
): Promise<void> {
  const { context, command, environment } = invocation;
  const { api, output } = context;
  if (deletesData && names.length > 0) {
    const hint = "delete single volumes with flotilla volume rm";
    throw new CliError("--volumes applies to a whole project", { hint, exitCode: 2 });
  }
  // Only the file says which volumes belong to the project.
  const file = deletesData
    ? await loadComposeProject(command, environment, { profiles: ["*"] })
    : undefined;
  const project = file?.name ?? (await projectNameOf(invocation));
  const units = await api.units();
  const services = selectDeployed(units, project, names);
  refusePartsOfPods(services, units);
  const { volumes = [], kept = [] } = file ? await projectVolumes(api, file, services) : {};
  const result = { project, services: services.map(({ service }) => service), volumes, kept };
  if (dryRun) {
    const lines = [
      ...result.services.map((service) => `  remove ${printable(service)}\n`),
      ...volumes.map((volume) => `  delete volume ${volume}\n`),
      keptText(kept),
    ];
    return output.show(result, () => `${lines.join("")}Dry run: nothing was changed.\n`);
  }
  await removeServices(context, services, new ClusterPoller(api));
  await removeUnusedFiles(api, project);
  for (const volume of volumes) {
    await api.volumes.remove(volume);
    await output.say(`  volume ${volume}: deleted\n`);
  }
  await output.show(result, () => {
    if (services.length + volumes.length === 0) {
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
): Promise<void> {
  const awaited = new Map<DeployedService, readonly string[]>();
  for (const service of services.filter((one) => !isInOthersPod(one))) {
    const [first] = [...service.instances, ...service.units];
    const { content = "" } = (await api.findUnit(first?.name ?? "")) ?? {};
    const values = parseUnitFile(content).values("X-Flotilla", "WaitFor");
    awaited.set(
      service,
      values.map((value) => value.split(" ", 1)[0] ?? ""),
    );
  }
  const deadline = performance.now() + STOP_MS;
  while (awaited.size > 0) {
    const needed = new Set([...awaited.values()].flat());
    const left = [...awaited.keys()];
    const free = left.filter(
      ({ units }) => !units.some(({ name }) => needed.has(name.replace(/@\d+\./, "@."))),
    );
    // Files from different runs of `up` can form a cycle.
    const batch = free.length > 0 ? free : left;
    const names = batch.flatMap(({ units }) => units.map(({ name }) => name));
    // Containers go with their pod.
    const destroyed = batch.flatMap(({ units }) => units.filter(({ pod }) => pod === undefined));
    await destroyUnits(
      api,
      destroyed.map(({ name }) => name),
    );
    while ((await poller.next()).states.some(({ name }) => names.includes(name))) {
      if (performance.now() < deadline) continue;
      throw new CliError(`timed out waiting for ${batch.map(({ service }) => service)} to stop`, {
        code: "timeout",
        hint: "run the command again to remove the remaining services",
      });
    }
    for (const service of batch) {
      awaited.delete(service);
      await output.say(`  ${printable(service.service)}: removed\n`);
    }
  }
  for (const { service } of services.filter(isInOthersPod)) {
    await output.say(`  ${printable(service)}: removed\n`);
  }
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
