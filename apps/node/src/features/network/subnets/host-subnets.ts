import type { Service, Subnet } from "@flotilla/network";
import { contains, overlaps } from "@flotilla/network/internal";
import type { Records } from "../../../state/records.js";
import type { Attachment } from "../attachments.js";
import { hiddenRoute } from "./clashes.js";

/** The subnets that a host serves. */
export interface HostSubnets {
  readonly subnets: readonly Subnet[];
  /** Each container's address in a subnet leads to its address in the cluster's range. */
  readonly services: readonly Service[];
}

/**
 * Returns the subnets of the running containers. One that overlaps the host's own networks is left out,
 * because it would cut the host off from them.
 */
export function hostSubnets(
  attachments: readonly Attachment[],
  range: string,
  peer: Records["networkPeer"],
  unreachable: ReadonlySet<string>,
): HostSubnets {
  const subnets = new Map<string, Subnet | undefined>();
  const backends = new Map<string, string>();
  for (const { address, machine, networks } of attachments) {
    for (const { own } of networks) {
      if (own === undefined || own.driver || !contains(own.subnet, own.gateway)) continue;
      const { subnet, gateway } = own;
      if (!subnets.has(subnet))
        subnets.set(subnet, isFree(subnet, range, peer) ? { subnet, gateway } : undefined);
      if (subnets.get(subnet) === undefined || !contains(subnet, own.address)) continue;
      // After a failover, the previous container may still be on record.
      if (!backends.has(own.address) || !unreachable.has(machine))
        backends.set(own.address, address);
    }
  }
  return {
    subnets: [...subnets.keys()].sort().flatMap((subnet) => subnets.get(subnet) ?? []),
    services: [...backends].map(([address, backend]) => ({ address, backends: [backend] })),
  };
}

/** Tells whether a route to a subnet would hide neither the cluster's range nor a network of the host. */
export function isFree(subnet: string, range: string, peer: Records["networkPeer"]): boolean {
  return !overlaps(subnet, range) && hiddenRoute(subnet, peer) === undefined;
}
