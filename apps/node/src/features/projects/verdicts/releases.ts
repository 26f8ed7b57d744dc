import type { StoredRevision } from "../revisions/records.js";

/** Returns the revisions whose deployment has succeeded, in the same order. */
export function releasesOf(known: readonly StoredRevision[]): StoredRevision[] {
  return known.filter(({ revision }) => {
    // A revision that no deployment has recorded continues the one before it.
    const deployed = known.findLast((one) => one.revision <= revision && one.cause !== "found");
    return deployed?.outcome === undefined;
  });
}

/** Tells whether all versions of a revision are good. A service of a profile may never have run. */
export function hasGoodVersions({ unconfirmed = [], bad = [], spec }: StoredRevision): boolean {
  const optional = spec?.services.filter(({ profiles = [] }) => profiles.length > 0) ?? [];
  const isOptional = (name: string): boolean => optional.some(({ service }) => service === name);
  return [...unconfirmed, ...bad].every(isOptional);
}

/** Returns the newest release whose versions are all good, or else the newest release. */
export function lastGoodRelease(known: readonly StoredRevision[]): StoredRevision | undefined {
  const releases = releasesOf(known);
  return releases.findLast(hasGoodVersions) ?? releases.at(-1);
}
