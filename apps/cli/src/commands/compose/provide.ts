import type { Project } from "@flotilla/compose";
import { type ConvertedService, convertProject } from "@flotilla/compose/convert";
import { deployedServices } from "./deployed.js";
import type { Invocation } from "./invocation.js";
import { localFiles } from "./local-files.js";
import { StoredFiles } from "./stored-files.js";
import { fetchImage, type ImageOptions, planImages } from "./up/images.js";
import { checkCluster } from "./up/preflight.js";
import { seedVolume, volumeNames } from "./volumes.js";

/**
 * Converts one service, and gives the cluster its image, secrets, uploads and pinned paths. If it
 * keeps data on a machine and is not deployed yet, `pin` must first choose that machine.
 */
export async function provideService(
  invocation: Invocation,
  project: Project,
  name: string,
  options: ImageOptions,
  pin: () => Promise<void>,
): Promise<ConvertedService> {
  const { context } = invocation;
  const { api } = context;
  const [stored, volumes, machines, images, units] = await Promise.all([
    StoredFiles.open(api, project.name),
    volumeNames(api),
    api.machines(),
    api.images.list(),
    api.units(),
  ]);
  const { services, binds } = await convertProject(project, {
    files: localFiles,
    fingerprint: stored.fingerprint,
    existingVolumes: volumes,
  });
  const service = services.find((one) => one.service === name)!;
  if (/^Sticky=/m.test(service.content) && !deployedServices(units, project.name).has(name)) {
    await pin();
    return provideService(invocation, project, name, options, () => {
      throw new Error(`cannot choose a machine for ${name}: it has no replica`);
    });
  }
  checkCluster(project, [service], [], {
    ...{ machines, units: [] },
    has: (one) => (one.kind === "volume" ? volumes.has(one.name) : stored.has(one.kind, one.name)),
  });
  // Another service may be the one that builds the image.
  const users = services.filter(({ image }) => image.reference === service.image.reference);
  for (const image of planImages(users, images, options)) {
    await fetchImage(invocation, image, users, options);
  }
  await stored.store(service.files);
  for (const bind of binds.filter((one) => one.services.includes(name))) {
    if (bind.action === "pin" && bind.hasContent && !volumes.has(bind.volume)) {
      await seedVolume(context, bind);
    }
  }
  return service;
}
