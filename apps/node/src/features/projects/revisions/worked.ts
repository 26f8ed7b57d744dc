// Reads the verdicts that `RevisionLog.known` has put on a project's revisions.
import type { StoredRevision } from "./revision-log.js";

/**
 * Tells whether a revision has worked: its deployment did not fail, and each service that it was
 * meant to run has a good version. Retention keeps the checkpoint of such a revision.
 */
export function hasWorked(revision: number, known: readonly StoredRevision[]): boolean {
  const own = known.find((one) => one.revision === revision);
  return !hasFailed(revision, known) && !own?.unconfirmed?.some((service) => runs(service, own));
}

/** Tells whether the deployment of a revision failed or was cancelled. */
export function hasFailed(revision: number, known: readonly StoredRevision[]): boolean {
  // A revision that no deployment has recorded continues the one before it.
  const deployed = known.findLast((one) => one.revision <= revision && one.cause !== "found");
  return deployed?.outcome !== undefined;
}

/** Returns the services of a revision whose version no default rollback may deploy. */
export function unfitServices({ unconfirmed = [], bad = [] }: StoredRevision): string[] {
  return [...unconfirmed, ...bad];
}

/**
 * A revision is meant to run the services that it has changed, and those without a profile, even if
 * it has only created them. If the profiles are unknown, a launched service counts as having none.
 */
function runs(service: string, { groups, changed, spec }: StoredRevision): boolean {
  if (changed.includes(service)) return true;
  const { profiles } = spec?.services.find((one) => one.service === service) ?? {};
  if (profiles !== undefined) return profiles.length === 0;
  return groups.some(
    (one) => one.service === service && Object.values(one.units).includes("launched"),
  );
}
