import { gatewayAddress } from "../addresses.js";
import type { Container, Peer } from "../state.js";
import { type Entry, set } from "./objects.js";

/** The sets of a host with restricted peers, and its last rules for connections from the tunnel. */
export interface PeerRestrictions {
  readonly objects: readonly Entry[];
  readonly rules: readonly string[];
}

/** Limits the connections from restricted peers that no shared network has admitted. */
export function peerRestrictions(
  peers: readonly Peer[],
  local: readonly Container[],
): PeerRestrictions {
  const subnets = peers.filter(({ restricted }) => restricted).map(({ subnet }) => subnet);
  if (subnets.length === 0) return { objects: [], rules: [] };

  const routed = local.flatMap(({ address, routedPorts = [] }) =>
    routedPorts.map((port) => `${address} . ${port}`),
  );
  return {
    objects: [
      set(
        "restricted_subnets",
        "ipv4_addr",
        subnets.map((subnet) => subnet.replace("/24", "")),
      ),
      set("restricted_hosts", "ipv4_addr", subnets.map(gatewayAddress)),
      set("routed_ports", "ipv4_addr . inet_service", routed),
    ],
    rules: [
      "ip saddr @restricted_hosts ip daddr . tcp dport @routed_ports accept",
      "ip saddr @restricted_hosts goto refuse",
      // A new container there may connect before this host knows it. After a drop, it tries again.
      "ip saddr & 255.255.255.0 @restricted_subnets drop",
    ],
  };
}
