// Transit traffic is what the host forwards between links that are not Flotilla's.
import { chain, dynamicSet, type Entry, set } from "./objects.js";

/** The transit traffic that the administrator of a host has allowed, although it is not a router. */
export interface AllowedTransit {
  /** The links on which another program has turned forwarding on. */
  readonly links: readonly string[];
  /** The conditions, in nft's syntax, under which other firewalls accept forwarded packets. */
  readonly conditions: readonly string[];
}

/** The chain that sees transit traffic. It accepts everything while it is empty. */
export const TRANSIT_CHAIN = "transit";

const BRIDGES_MAX = 4_096;

/** Returns the objects that drop other transit traffic. A router has no `allowed`, and drops none. */
export function transitObjects(allowed: AllowedTransit | undefined): Entry[] {
  if (allowed === undefined) return [chain(TRANSIT_CHAIN, [])];
  return [
    set(
      "routing_links",
      "ifname",
      allowed.links.map((name) => `"${name}"`),
    ),
    dynamicSet("bridges", "iif . oif", BRIDGES_MAX),
    chain(TRANSIT_CHAIN, [
      // Flotilla does not turn IPv6 forwarding on.
      "meta nfproto ipv6 accept",
      "iifname @routing_links accept",
      // br_netfilter shows a bridge's frames to this hook, and they need no forwarding. nft cannot
      // compare two links with each other, so each bridge is paired with itself in a set.
      'meta iifkind "bridge" update @bridges { iif . iif timeout 1m }',
      "iif . oif @bridges accept",
      ...allowed.conditions.map((condition) => `${condition} accept`),
      "drop",
    ]),
  ];
}
