import {
  type Client,
  ClientError,
  type DeploymentRequest,
  type PutDeployment,
  type SubmittedDeployment,
} from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { withRetries } from "../cluster-poller.js";
import { follow } from "./follow.js";
import { QueueTicket } from "./queue-ticket.js";

/** Tells whether a request was refused because another deployment of the project came first. */
export function isOvertaken(error: unknown): boolean {
  return ClientError.is(error) && error.code === "deployment-in-progress";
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

/**
 * Submits a request as soon as the project has no other deployment. With `expected`, the digest of a
 * plan, the cluster refuses the request if its plan has changed.
 */
export async function submitInTurn(
  context: Context,
  project: string,
  request: DeploymentRequest,
  expected?: string,
): Promise<SubmittedDeployment> {
  const { api } = context;
  await using ticket = new QueueTicket(context, project);
  for (;;) {
    try {
      const submitted = await submit(api, project, ticket.id, {
        request,
        ...(expected && { expected }),
      });
      ticket.markUsed();
      return submitted;
    } catch (error) {
      if (!isOvertaken(error)) throw error;
    }
    await ticket.wait();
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
