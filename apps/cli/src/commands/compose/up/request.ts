import type { UpRequest, WantedService } from "@flotilla/client";
import { resourcesOf } from "../ownership.js";
import { keepsSources } from "../source/recorded.js";
import { copyRequest } from "./copy.js";
import { checkOptions, type UpOptions } from "./options.js";
import { type Deployment, deploymentsOf } from "./pods.js";
import type { ReadProject } from "./read-project.js";

/** Returns the request that asks the cluster for these services. */
export function upRequest(read: ReadProject, options: UpOptions): UpRequest {
  const { project, services, orphans, inactive } = read;
  const { awaited, start, removeOrphans } = options;
  return {
    action: "up",
    services: deploymentsOf(services).map((one) => wantedService(one, read, options)),
    remove: removeOrphans ? orphans.map(({ service }) => service) : [],
    inactive,
    ...(read.isPartial && { partial: true }),
    declared: declaredServices(read),
    ...(keepsSources(read.machines) && { source: read.source }),
    ...(read.paths && { paths: read.paths }),
    until: start === false ? "created" : awaited ? "started" : "ready",
    awaited: [...(awaited ?? [])],
    checkpointPolicy: read.data.conversion.checkpoints,
    ...(options.checkpoint !== undefined && { checkpoint: options.checkpoint }),
    ...checkOptions(options),
    ...copyRequest(options),
    ...resourcesOf(project, services),
  };
}

function wantedService(
  deployment: Deployment,
  { project, recreates, jobFiles, snapshot }: ReadProject,
  options: UpOptions,
): WantedService {
  const { service, unit, content, instances, timer, update, onePerMachine } = deployment;
  const names = (deployment.members ?? [deployment]).map((one) => one.service);
  // A file that says how long a start may take, or what follows a failure, has decided.
  const strict = names.some((name) => {
    const { healthcheck, deploy } = project.services[name] ?? {};
    return (healthcheck?.start_period ?? deploy?.update_config?.failure_action) !== undefined;
  });
  const isWatched = names.some((name) => options.watched?.includes(name));
  const files = jobFiles.get(service);
  const rerun =
    (isWatched || files?.haveChanged === true) &&
    snapshot.units.some((one) => one.finished && instances.includes(one.name));
  const isForced = names.some(recreates) && options.recreate !== false;
  const recreate = isForced ? "always" : options.recreate === false && "never";
  const backups = (deployment.members ?? [deployment]).flatMap(({ service, backups = [] }) =>
    backups.map((setting) => ({ service, ...setting })),
  );
  const { atOnce, healthyMs, deadlineMs, revert, surge } = update;
  return {
    unit,
    content,
    instances,
    onePerMachine,
    ...(timer && { timer }),
    update: {
      atOnce,
      healthyMs: Math.ceil(healthyMs),
      deadlineMs: Math.ceil(deadlineMs),
      revert: revert && !isWatched,
      surge,
      strict,
    },
    scaled: options.scale?.some((one) => one.startsWith(`${service}=`)) === true,
    restartsAfter: deployment.dependencies.flatMap((one) => (one.restart ? one.service : [])),
    ...(recreate && { recreate }),
    ...(rerun && { rerun }),
    ...(files && { files: files.digest }),
    ...(backups.length > 0 && { backups }),
  };
}

/** A rollback needs the profiles of the inactive services, which an earlier release may have deployed. */
function declaredServices({ project, data }: ReadProject): NonNullable<UpRequest["declared"]> {
  const known = new Map(Object.entries({ ...data.wholeProject?.services, ...project.services }));
  return [...Object.keys(project.services), ...project.disabledServices].map((service) => {
    const definition = known.get(service);
    if (definition === undefined) return { service };
    const { profiles = [], expose: exposed = [] } = definition;
    return { service, profiles, ...(exposed.length > 0 && { exposed }) };
  });
}
