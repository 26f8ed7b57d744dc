import type { SubmittedDeployment } from "@flotilla/client";
import { abortable } from "@flotilla/internal";
import { fetchImages } from "../images/fetch-images.js";
import type { Upload } from "../pipeline/source.js";
import type { PlannedUp } from "./plan.js";
import type { ProjectPlan } from "./project-plan.js";
import type { UpSettings } from "./settings.js";

/** Tells whether the cluster lacks an image, an upload or a volume that the client must provide. */
export function needsPreparation({ images, uploads, binds }: ProjectPlan): boolean {
  return images.length > 0 || uploads.length > 0 || binds.some((bind) => bind.isNew);
}

/** Returns the images, files and volumes to send for an `up`, unless the cluster has and keeps them all. */
export function uploadOf(
  { read, request, plan }: PlannedUp,
  settings: UpSettings,
): Upload | undefined {
  const { services, data, stored } = read;
  const files = services.flatMap((service) => service.files);
  if (!needsPreparation(plan) && stored.keepsAll(files)) return undefined;

  const { copy } = request;
  // The submitted plan chooses the machine of each new volume.
  const fill = (submitted: SubmittedDeployment): Promise<void> =>
    data.createVolumes(plan.binds, submitted.plan.homes);
  return {
    reservation: copy ? { copy } : {},
    async send(context, deployment) {
      const { signal } = context;
      if (plan.images.length > 0) {
        const options = { ...settings, project: plan.project, deployment };
        await fetchImages(context, plan.images, services, options);
        await abortable(
          data.warnOfFailovers(services, changingServices(plan), () => true),
          signal,
        );
      }
      signal.throwIfAborted();
      await stored.store(files, signal);
    },
    fill: plan.binds.some((bind) => bind.isNew) ? fill : undefined,
  };
}

/** Returns the services that get a new file, or whose image is built or pulled. */
function changingServices({ services, images }: ProjectPlan): string[] {
  const planned = services.filter(({ action }) => action === "create" || action === "update");
  const imageUsers = images.flatMap((image) => image.services);
  return [...new Set([...planned.map(({ service }) => service), ...imageUsers])];
}
