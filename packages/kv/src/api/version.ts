/**
 * The etcd version reported to clients. From 3.5.13 on, Kubernetes trusts watch progress
 * notifications and serves lists from its cache.
 */
export const API_VERSION = "3.5.21";

/** Returns the cluster version for a member's release: 3.5.0 for 3.5.21. */
export function clusterVersion(release: string): string {
  return `${release.split(".").slice(0, 2).join(".")}.0`;
}
