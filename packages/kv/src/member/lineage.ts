import { clusterText, loadIdentity } from "./identity.js";

/** The cluster that a member belongs to, and those that it has left with `forceNewCluster`. */
export interface Lineage {
  /** The cluster's ID, in hexadecimal. */
  readonly clusterId: string;
  /** The IDs of the clusters that this one has replaced, oldest first. */
  readonly formerClusterIds: readonly string[];
}

/**
 * Reads the lineage from a member's directory, also while the member runs. Returns null if no member
 * has started there. Throws `corrupt` or `unavailable`.
 */
export async function readLineage(directory: string): Promise<Lineage | null> {
  const identity = await loadIdentity(directory);
  if (identity === null) return null;
  const { clusterId, formerClusterIds = [] } = identity;
  return { clusterId: clusterText(clusterId), formerClusterIds };
}
