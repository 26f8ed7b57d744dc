import type { ImageVersion, ProjectRevision } from "@flotilla/client";

/** Returns the version of an image that the cluster has, or an empty one. It never rejects. */
export type VersionSource = (
  project: string,
  reference: string,
  digest: string,
) => Promise<ImageVersion>;

/** Only the images of the newest revisions are read, this many at once. */
const IMAGES_MAX = 64;

/** Gives the services of revisions the versions of their images. */
export async function withImageVersions(
  project: string,
  revisions: readonly ProjectRevision[],
  versionOf: VersionSource,
): Promise<ProjectRevision[]> {
  const references = new Map<string, string>();
  for (const { image, digest } of revisions.toReversed().flatMap(({ services }) => services)) {
    if (image && digest && references.size < IMAGES_MAX) references.getOrInsert(digest, image);
  }
  const lookups = [...references].map(
    async ([digest, image]) => [digest, await versionOf(project, image, digest)] as const,
  );
  const versions = new Map(await Promise.all(lookups));

  return revisions.map((revision) => ({
    ...revision,
    services: revision.services.map((service) => {
      const version = versions.get(service.digest ?? "") ?? {};
      return Object.keys(version).length > 0 ? { ...service, version } : service;
    }),
  }));
}
