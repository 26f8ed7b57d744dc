import {
  type Client,
  ClientError,
  type CopyPlan,
  type DeploymentPlan,
  type UpRequest,
} from "@flotilla/client";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import { planImages } from "../images/plan-images.js";
import { deploymentsOf } from "../project/pods.js";
import { checkConfinement } from "./confinement.js";
import { asDeployed } from "./copy.js";
import type { ProjectPlan } from "./project-plan.js";
import type { ReadProject } from "./read-project.js";
import { upRequest } from "./request.js";
import type { UpSettings } from "./settings.js";

/** An `up` that the cluster has planned, and that is not yet submitted. */
export interface PlannedUp {
  /** For a copy of a project, its services have the files that the cluster deploys. */
  readonly read: ReadProject;
  readonly request: UpRequest;
  readonly plan: ProjectPlan;
  /** The cluster has nothing to change or wait for, given the images and files that it has. */
  readonly isSettled: boolean;
  /** The caller's credential is limited to the project. */
  readonly isLimited: boolean;
}

/** Has the cluster plan an `up`, and reports its warnings. Throws if the caller may not run the services. */
export async function planUp(
  context: DeployContext,
  converted: ReadProject,
  settings: UpSettings,
): Promise<PlannedUp> {
  const { api } = context;
  const request = upRequest(converted, settings);
  const [planning, access] = await Promise.allSettled([
    api.deployments.plan(converted.project.name, request),
    checkAccess(api, converted),
  ]);
  if (planning.status === "rejected") {
    // Prefer the refusal of access, which names the lines of the Compose file. It does not apply to a copy.
    if (access.status === "rejected" && !settings.copy) throw access.reason;
    throw explainScaleError(planning.reason, settings);
  }

  const changes = planning.value;
  let read = converted;
  let isLimited: boolean;
  if (changes.copy) {
    // The cluster rewrites the files of a copy, so check those instead.
    read = { ...converted, services: asDeployed(converted.services, changes.copy) };
    isLimited = await checkAccess(api, read);
  } else {
    if (access.status === "rejected") throw access.reason;
    isLimited = access.value;
  }

  for (const message of changes.warnings) context.warn({ code: "cluster", message });
  const plan = projectPlan(read, changes, settings);
  return { read, request, plan, isSettled: changes.settled, isLimited };
}

/** Adds the client's part to the cluster's plan: images, uploads and local paths. */
export function projectPlan(
  read: ReadProject,
  changes: DeploymentPlan,
  settings: UpSettings,
): ProjectPlan {
  const { project, services, images, stored, machines } = read;
  const { copy, containers, homes, protection, checkpoint, dropsCheckpoints } = changes;
  const orphans = read.orphans.map(({ service }) => service);
  const missingFiles = services
    .flatMap(({ files }) => files)
    .filter(({ kind, name }) => !stored.has(kind, name));

  // Name the machine that the cluster has chosen for each new volume.
  const binds = read.binds.map((bind) => {
    const home = machines.find(({ id }) => id === homes?.[bind.volume]);
    return home && bind.isNew && !bind.linkedPath ? { ...bind, machine: home.name } : bind;
  });

  // The cluster knows only that a service is to be recreated, and not for which paths.
  const rows = changes.services.map((row) => {
    const paths = read.outdatedMounts.get(row.service);
    return paths && row.changed.includes("--force-recreate") ? { ...row, changed: paths } : row;
  });

  return {
    project: project.name,
    ...(copy && { copy: withoutFiles(copy) }),
    images: settings.imagesFrom === undefined ? planImages(services, images, settings) : [],
    uploads: [...new Set(missingFiles.map(({ origin }) => origin))],
    binds,
    services: rows.filter(({ service }) => !orphans.includes(service)),
    containers,
    ...(changes.consequences && { consequences: changes.consequences }),
    ...(protection && { protection }),
    ...(checkpoint && { checkpoint }),
    ...(dropsCheckpoints && { dropsCheckpoints }),
    orphans: orphans.map((service) => ({ service, remove: settings.removeOrphans === true })),
  };
}

/** Drops the unit files of a copy, which `-o json` must not print. */
function withoutFiles({ files: _files, ...rest }: CopyPlan): CopyPlan {
  return rest;
}

/** Throws if the caller may not run the services. Returns whether it is limited to the project. */
function checkAccess(api: Client, { project, data, services }: ReadProject): Promise<boolean> {
  return checkConfinement(api, project, data.conversion, deploymentsOf(services));
}

/** Attributes a refused request to `replicas`, whose count may be outside an autoscaler's bounds. */
function explainScaleError(error: unknown, { replicas }: UpSettings): unknown {
  if (!replicas || !ClientError.is(error) || error.code !== "bad-request") return error;
  return new DeployError("invalid-scale", error.message, { hint: error.hint });
}
