import type { SubmittedDeployment } from "@flotilla/client";
import type { QueueTicket } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import { callOptions, type UpContext } from "../context.js";
import { reserve } from "../deployment/reservation.js";
import { fetchImages } from "../images/fetch-images.js";
import type { PlannedUp } from "./plan.js";
import type { ProjectPlan } from "./project-plan.js";
import type { UpSettings } from "./settings.js";

/** Tells whether the cluster lacks an image, an upload or a volume that the client must provide. */
export function needsPreparation({ images, uploads, binds }: ProjectPlan): boolean {
  return images.length > 0 || uploads.length > 0 || binds.some((bind) => bind.isNew);
}

/**
 * Sends everything that only the client has, and submits the deployment. Rejects with
 * `deployment-in-progress` if another deployment has come since the project was read.
 */
export async function submitUp(
  context: UpContext,
  planned: PlannedUp,
  ticket: QueueTicket,
  settings: UpSettings,
): Promise<SubmittedDeployment> {
  const { read, request, plan } = planned;
  const { services, stored } = read;
  const after = read.deployments.at(-1)?.id ?? "";
  const files = services.flatMap((service) => service.files);
  if (!needsPreparation(plan) && stored.keepsAll(files)) {
    return ticket.submit({ request, after, ...context.consent.acceptance });
  }

  // Reserve the project, so that no other deployment retags or deletes what is sent.
  const { copy } = request;
  const preparation = { after, services: changingServices(plan), ...(copy && { copy }) };
  await using reservation = await reserve(context, plan.project, ticket.id, preparation);
  ticket.markUsed();
  try {
    const submitted = await sendAndSubmit(context, planned, ticket, settings, reservation.signal);
    reservation.handOver();
    return submitted;
  } catch (error) {
    throw await reservation.explain(error);
  }
}

/** Does the work for which the project is reserved. `signal` is the reservation's. */
async function sendAndSubmit(
  context: UpContext,
  { read, request, plan }: PlannedUp,
  ticket: QueueTicket,
  settings: UpSettings,
  signal: AbortSignal,
): Promise<SubmittedDeployment> {
  const { services, data, stored } = read;
  const { project } = plan;
  const { id } = ticket;
  if (plan.images.length > 0) {
    const imageOptions = { ...settings, project, deployment: id };
    await fetchImages({ ...context, signal }, plan.images, services, imageOptions);
    await abortable(
      data.warnOfFailovers(services, changingServices(plan), () => true),
      signal,
    );
  }
  signal.throwIfAborted();
  const files = services.flatMap((service) => service.files);
  await stored.store(files, signal);

  // The submitted plan chooses the machine of each new volume. The deployment waits until they are filled.
  const hasNewVolumes = plan.binds.some((bind) => bind.isNew);
  // An image that was built or pulled meanwhile can add consequences.
  const submitted = await context.consent.send((acceptance) =>
    ticket.submit({ request, hold: hasNewVolumes, ...acceptance }),
  );
  if (hasNewVolumes) {
    await data.createVolumes(plan.binds, submitted.plan.homes);
    context.signal?.throwIfAborted();
    await context.api.deployments.start(project, id, callOptions(context));
  }
  return submitted;
}

/** Returns the services that get a new file, or whose image is built or pulled. */
function changingServices({ services, images }: ProjectPlan): string[] {
  const planned = services.filter(({ action }) => action === "create" || action === "update");
  const imageUsers = images.flatMap((image) => image.services);
  return [...new Set([...planned.map(({ service }) => service), ...imageUsers])];
}
