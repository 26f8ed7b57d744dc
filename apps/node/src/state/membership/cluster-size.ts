import type { ClusterView } from "../view/cluster-view.js";

/** Counts the cluster's machines. A worker follows only its peers' machine records, but all members. */
export function clusterSize({ records, machines }: ClusterView): number {
  let members = 0;
  for (const { value } of records.member.values()) if (!value.removed) members++;
  return Math.max(members, machines.size);
}

/** Returns the longest TTL of the machines in a view, and at least `minSeconds`. */
export function longestTtlSeconds(
  { machines }: Pick<ClusterView, "machines">,
  minSeconds: number,
): number {
  let longest = minSeconds;
  for (const { value } of machines.values()) longest = Math.max(longest, value.ttlSeconds ?? 0);
  return longest;
}
