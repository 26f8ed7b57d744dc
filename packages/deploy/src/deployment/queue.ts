import type { PutDeployment, SubmittedDeployment } from "@flotilla/client";
import { QueueTicket } from "@flotilla/client/internal";
import { callOptions, type DeployContext } from "../context.js";

/**
 * Returns a ticket for a project's queue, which reports each deployment that it waits for. The queue is
 * in the order of `beganMs`, a time from `performance.now()`.
 */
export function queueTicket(
  context: DeployContext,
  project: string,
  beganMs: number = performance.now(),
): QueueTicket {
  return new QueueTicket(context.api, project, {
    ...callOptions(context),
    beganMs,
    onWait: (active, ahead) => void context.report({ type: "queued", project, active, ahead }),
  });
}

/** Submits a request of any kind as soon as the project has no other deployment. */
export function submitQueued(
  context: DeployContext,
  project: string,
  body: PutDeployment,
): Promise<SubmittedDeployment> {
  // A refusal ends the deployment, so a repetition needs a new ticket.
  return context.consent.send(async (acceptance) => {
    await using ticket = queueTicket(context, project);
    return await ticket.submitInTurn({ ...body, ...acceptance });
  });
}
