import type { Advertiser } from "./capabilities.js";

/** The oldest release that may share a cluster with this one, or be the target of an update or a rollback. */
export const OLDEST_RELEASE = "0.7.0";

/**
 * Every machine advertises this since {@link OLDEST_RELEASE}, whatever its role and its programs.
 * A machine's version cannot identify its release, because the signer of a release chooses it.
 */
const SINCE_OLDEST_RELEASE = "dashboard-proxy";

/** The reason why this release cannot work with some machines, and the steps that do work. */
export interface OutdatedMachines {
  readonly reason: string;
  readonly hint: string;
}

/** Tells whether a machine's capabilities are those of a release before {@link OLDEST_RELEASE}. */
export function isOutdated({ capabilities = [] }: Advertiser): boolean {
  return !capabilities.includes(SINCE_OLDEST_RELEASE);
}

/** Describes the machines that run a release before {@link OLDEST_RELEASE}. Returns undefined if none does. */
export function findOutdatedMachines(
  machines: readonly (Advertiser & { readonly name: string })[],
): OutdatedMachines | undefined {
  const names = machines.filter(isOutdated).map(({ name }) => name);
  if (names.length === 0) return undefined;

  const verb = names.length === 1 ? "runs" : "run";
  return {
    reason: `${names.sort().join(", ")} ${verb} a release before ${OLDEST_RELEASE}`,
    hint:
      `first update to ${OLDEST_RELEASE}, with the flotilla update apply of that release; or, if you ` +
      "install by hand, stop flotillad on all machines before you start this release on any",
  };
}
