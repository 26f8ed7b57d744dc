import { runnableGroups } from "./confirmation.js";
import type { StoredRevision } from "./revision-log.js";

/**
 * Tells whether a revision has worked: its deployment did not fail, and each of its services was seen to
 * work in that version. Rollbacks return to such a revision, and retention keeps its checkpoint.
 */
export function hasWorked(revision: number, known: readonly StoredRevision[]): boolean {
  const own = known.find((one) => one.revision === revision);
  const earlier = known.filter((one) => one.revision < revision);
  // A service that has never worked says nothing about a revision that was not meant to run it.
  const counts = (service: string): boolean =>
    earlier.some((one) => isConfirmed(service, one)) || (own !== undefined && runs(service, own));
  return !hasFailed(revision, known) && !own?.unconfirmed?.some(counts);
}

/** Tells whether the deployment of a revision failed or was cancelled. */
export function hasFailed(revision: number, known: readonly StoredRevision[]): boolean {
  // A revision that no deployment has recorded continues the one before it.
  const deployed = known.findLast((one) => one.revision <= revision && one.cause !== "found");
  return deployed?.outcome !== undefined;
}

function isConfirmed(service: string, { groups, unconfirmed = [] }: StoredRevision): boolean {
  return (
    runnableGroups(groups).some((one) => one.service === service) && !unconfirmed.includes(service)
  );
}

/**
 * A revision is meant to run the services that it has changed, and those without a profile, even if it has
 * only created them. If the profiles are unknown, a service that is launched counts as having none.
 */
function runs(service: string, { groups, changed, spec }: StoredRevision): boolean {
  if (changed.includes(service)) return true;
  const { profiles } = spec?.services.find((one) => one.service === service) ?? {};
  if (profiles !== undefined) return profiles.length === 0;
  return groups.some(
    (one) => one.service === service && Object.values(one.units).includes("launched"),
  );
}
