// An exposed machine is the one that is most likely to be broken into, so the others limit what it reaches.
import { gatewayAddress } from "../addresses.js";
import { CHECKED_MARK, TUNNEL_PORTS, UNDERLAY_LINK } from "../names.js";
import type { UnderlayPeer, UnderlayState } from "./underlay-topology.js";

/** The statement of nft that sets {@link CHECKED_MARK}. */
export const MARK_CHECKED: string = `meta mark set meta mark | ${CHECKED_MARK}`;

/** Tells whether a host must limit one of its peers. */
export function hasExposedPeer({ peers }: UnderlayState): boolean {
  return peers.some(({ role }) => role === "exposed");
}

/**
 * Returns the rules of a chain that sees packets before any NAT, so that they cover published ports too.
 * A host without an exposed peer has none.
 */
export function underlayGuardRules(state: UnderlayState): string[] {
  if (!hasExposedPeer(state)) return [];
  const { address, openPorts, isRelay, peers } = state;
  const exposed = new Set(peers.filter(({ role }) => role === "exposed").map(({ id }) => id));

  // A relay can send with the address of a peer that it forwards for.
  const trusted = peers.filter(
    ({ id, relays }) => ![id, ...relays].some((one) => exposed.has(one)),
  );
  const nested = peers.filter(({ relays }) => relays.length > 0);
  const tunnels = Object.values(TUNNEL_PORTS).join(", ");
  return [
    `iifname != "${UNDERLAY_LINK}" accept`,
    ...staleProxyRules(state),
    "ct state established,related accept",
    ...ifAny(addressesOf(trusted), (list) => `ip saddr ${list} accept`),
    // The containers' table marks the packets that it will limit. It may be missing.
    `meta mark & ${CHECKED_MARK} != 0 accept`,
    // Each destination of a relay has its own guard.
    ...ifAny(isRelay ? addressesOf(peers) : [], (list) => `ip daddr ${list} accept`),
    `ip daddr != ${address} drop`,
    ...ifAny(openPorts, (list) => `tcp dport ${list} accept`),
    ...ifAny(addressesOf(nested), (list) => `ip saddr ${list} udp dport { ${tunnels} } accept`),
    "icmp type echo-request accept",
    "drop",
  ];
}

/**
 * Refuses the proxies with stale routes, also on the connections that they have kept open. After a drop,
 * a request that such a proxy has admitted would pass later.
 */
function staleProxyRules({ address, ports, peers }: UnderlayState): string[] {
  const hosts = peers
    .filter(({ hasStaleRoutes }) => hasStaleRoutes)
    .flatMap((peer) => [peer.address, ...(peer.subnet ? [gatewayAddress(peer.subnet)] : [])]);
  return ifAny(hosts, (list) => `ip saddr ${list} ct direction original`).flatMap((match) => [
    `${match} ip daddr != ${address} reject with tcp reset`,
    ...ifAny(ports, (list) => `${match} tcp dport != ${list} reject with tcp reset`),
  ]);
}

/** nft has no empty sets. */
function ifAny(elements: readonly (string | number)[], rule: (list: string) => string): string[] {
  return elements.length === 0 ? [] : [rule(`{ ${[...new Set(elements)].join(", ")} }`)];
}

function addressesOf(peers: readonly UnderlayPeer[]): string[] {
  return peers.map(({ address }) => address);
}
