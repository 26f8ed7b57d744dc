/** Reads from a project's revisions which images a deployment has replaced. */
import type { ImageUpdate, ImageVersion, ProjectRevision, RevisionService } from "@flotilla/client";

/** Returns the images that a revision replaces, whichever command has made it. `all` has the oldest first. */
export function replacedImages(
  { revision, services }: ProjectRevision,
  all: readonly ProjectRevision[],
): ImageUpdate[] {
  const earlier = all.filter((one) => one.revision < revision);
  const replaced = new Map<string, ImageUpdate>();
  for (const after of services) {
    const before = deployedService(after.service, earlier);
    if (before === undefined || hasSameImage(before, after)) continue;

    const { image: reference = "", digest: to = "" } = after;
    const { digest: from = "" } = before;
    const key = [before.image, from, reference, to].join(" ");
    const names = [...(replaced.get(key)?.services ?? []), after.service];
    const versions = { from: versionOf(before, after), to: versionOf(after, before) };
    replaced.set(key, { reference, services: names, from, to, versions });
  }
  return [...replaced.values()];
}

/** Tells whether any of the `services` still has the image that a revision has asked for. */
export function hasImagesOf(
  revision: ProjectRevision,
  services: readonly string[],
  all: readonly ProjectRevision[],
): boolean {
  return revision.services.some((wanted) => {
    const deployed = deployedService(wanted.service, all);
    return services.includes(wanted.service) && !!deployed && hasSameImage(deployed, wanted);
  });
}

/** Returns a service as these revisions have left it. A revision lists its request, even if that was reverted. */
function deployedService(
  name: string,
  revisions: readonly ProjectRevision[],
): RevisionService | undefined {
  const last = revisions.findLast(({ isVoid, reverted }) => !isVoid && !reverted?.includes(name));
  return last?.services.find(({ service }) => service === name);
}

/** An image that is yet to be pulled has no digest. */
function hasSameImage(a: RevisionService, b: RevisionService): boolean {
  return a.digest && b.digest ? a.digest === b.digest : a.image === b.image;
}

/** If the user has written another tag, the tags name the two images. */
function versionOf(own: RevisionService, other: RevisionService): ImageVersion {
  const { image = "", version = {} } = own;
  const isTag = image !== other.image && !image.includes("@");
  return isTag ? { ...version, label: image.slice(image.lastIndexOf("/") + 1) } : version;
}
