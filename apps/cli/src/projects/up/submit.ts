import type { SubmittedDeployment } from "@flotilla/client";
import type { QueueTicket } from "../deployment/queue-ticket.js";
import { reserve } from "../deployment/reservation.js";
import { submit } from "../deployment/submit.js";
import type { Invocation } from "../invocation.js";
import { fetchImages } from "./images.js";
import type { UpOptions } from "./options.js";
import type { PlannedUp } from "./plan.js";
import type { ProjectPlan } from "./plan-text.js";

/** Tells whether the cluster lacks an image, an upload or a volume that the client must provide. */
export function needsPreparation({ images, uploads, binds }: ProjectPlan): boolean {
  return images.length > 0 || uploads.length > 0 || binds.some((bind) => bind.isNew);
}

/**
 * Sends everything that only the client has, and submits the deployment. Rejects with
 * `deployment-in-progress` if another deployment has come since the project was read.
 */
export async function submitUp(
  invocation: Invocation,
  { read, request, plan }: PlannedUp,
  ticket: QueueTicket,
  options: UpOptions,
): Promise<SubmittedDeployment> {
  const { api } = invocation.context;
  const { services, data, stored } = read;
  const { project } = plan;
  const { id } = ticket;
  const after = read.deployments.at(-1)?.id ?? "";
  const files = services.flatMap((service) => service.files);
  if (!needsPreparation(plan) && stored.keepsAll(files)) {
    const submitted = await submit(api, project, id, { request, after });
    ticket.markUsed();
    return submitted;
  }

  // Reserve the project, so that no other deployment retags or deletes what is sent.
  const { copy } = request;
  const preparation = { after, services: changingServices(plan), ...(copy && { copy }) };
  await using reservation = await reserve(api, project, id, preparation);
  const { signal } = reservation;
  ticket.markUsed();

  if (plan.images.length > 0) {
    const imageOptions = { ...options, project, reservation: { deployment: id, signal } };
    await fetchImages(invocation, plan.images, services, imageOptions);
    await data.warnOfAnonymousVolumes(services, () => true);
  }
  signal.throwIfAborted();
  await stored.store(files);

  // The submitted plan chooses the machine of each new volume. The deployment waits until they are filled.
  const hasNewVolumes = plan.binds.some((bind) => bind.isNew);
  const submitted = await submit(api, project, id, { request, hold: hasNewVolumes });
  if (hasNewVolumes) {
    await data.createVolumes(plan.binds, submitted.plan.homes);
    await api.deployments.start(project, id);
  }
  reservation.handOver();
  return submitted;
}

/** Returns the services that get a new file, or whose image is built or pulled. */
function changingServices({ services, images }: ProjectPlan): string[] {
  const planned = services.filter(({ action }) => action === "create" || action === "update");
  const imageUsers = images.flatMap((image) => image.services);
  return [...new Set([...planned.map(({ service }) => service), ...imageUsers])];
}
