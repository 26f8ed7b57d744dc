import { randomUUID } from "node:crypto";
import {
  type Client,
  ClientError,
  type DeploymentInfo,
  type DeploymentRequest,
  isActiveDeployment,
  type PutDeployment,
  type SubmittedDeployment,
} from "@flotilla/client";
import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { shortTime } from "../../../output/times.js";
import { ifAbsent } from "../ownership.js";
import { withRetries } from "../up/cluster-poller.js";
import { follow } from "./follow.js";

/** Loads the code that changes a project if a manager is too old to run deployments. */
export function olderManagers(): Promise<typeof import("../older-managers/index.js")> {
  return import("../older-managers/index.js");
}

/** Returns the error for a feature that only the cluster's own deployments have. */
export function needsNewerManagers(feature: string): CliError {
  return new CliError(`cannot use ${feature}: the flotillad of a manager is too old`, {
    hint: "nothing was changed; update all managers first",
  });
}

/** Lists a project's last deployments. Resolves to undefined if a manager is too old to run them. */
export function deploymentsOn(api: Client, project: string): Promise<DeploymentInfo[] | undefined> {
  return api.deployments.list(project).catch(ifAbsent);
}

/** Tells whether a request was refused because another deployment of the project came first. */
export function isOvertaken(error: unknown): boolean {
  return ClientError.is(error) && error.code === "deployment-in-progress";
}

/** Waits until a deployment has ended, and says whose it is. */
export async function waitFor({ api, warn }: Context, other: DeploymentInfo): Promise<void> {
  const { project, id, action, author, at } = other;
  warn(printable(`Waiting for the ${action} that ${author} began at ${shortTime(at)}.`));
  warn(`  hint: flotilla compose -p ${project} cancel stops it`);
  for await (const _ of api.deployments.follow(project, id));
}

/** Submits a deployment. The ID makes it safe to repeat the request while the cluster is unavailable. */
export function submit(
  api: Client,
  project: string,
  id: string,
  body: PutDeployment,
): Promise<SubmittedDeployment> {
  return withRetries(() => api.deployments.submit(project, id, body), ["uncertain"]);
}

/** Submits a request as soon as the project has no other deployment. */
export async function submitInTurn(
  context: Context,
  project: string,
  request: DeploymentRequest,
  expected?: string,
): Promise<SubmittedDeployment> {
  const { api } = context;
  for (;;) {
    try {
      return await submit(api, project, randomUUID(), { request, ...(expected && { expected }) });
    } catch (error) {
      if (!isOvertaken(error)) throw error;
    }
    const other = (await api.deployments.list(project)).find(isActiveDeployment);
    if (other !== undefined) await waitFor(context, other);
  }
}

/** Submits a request, and prints its progress until it has ended. Rejects with its failure. */
export async function deploy(
  context: Context,
  project: string,
  request: DeploymentRequest,
): Promise<SubmittedDeployment> {
  const submitted = await submitInTurn(context, project, request);
  await follow(context, submitted);
  return submitted;
}
