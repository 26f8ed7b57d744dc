import { parseAddress } from "./addresses.js";
import type { Backend } from "./state.js";

/** The name of the nftables table (family `inet`), and the prefix of every link. */
export const PREFIX = "flotilla";

/** Holds the gateway address and the route to the service range. */
export const BRIDGE = "flotilla0";

/** The prefix of the host's end of each container's veth pair. */
export const VETH_PREFIX = "flotillav";

export const TUNNEL_LINKS: Readonly<Record<Backend, string>> = {
  vxlan: "flotilla-vx",
  wireguard: "flotilla-wg",
};

/** The UDP port of each backend. They differ from the defaults, which other software on the host may use. */
export const TUNNEL_PORTS: Readonly<Record<Backend, number>> = { vxlan: 8473, wireguard: 51_873 };

/** The WireGuard link between machines that NAT separates. It lacks {@link PREFIX}, which firewalls trust. */
export const UNDERLAY_LINK = "flt-underlay";

/** It fits a line with an MTU of 1,400, also over IPv6. On a narrower one, the packets are fragmented. */
export const UNDERLAY_MTU = 1_320;

/** The UDP port of {@link UNDERLAY_LINK}. */
export const UNDERLAY_PORT = 51_874;

/** The bit of a packet's mark which shows that a table has checked it, on its way to or from {@link UNDERLAY_LINK}. */
export const CHECKED_MARK = 0x400_0000;

/** The firewall refuses TCP connections and UDP datagrams to this port of a gateway, which shows that its host is up. */
export const PROBE_PORT = 9;

/** Queries from containers to port 53 of the gateway go to this port, which leaves 53 to the host. */
export const DNS_PORT = 553;

/**
 * A container's UDP queries above its share arrive at this port instead. The name server answers them
 * too, from {@link DNS_PORT}. A flood thus fills a socket that the other containers do not need.
 */
export const DNS_OVERFLOW_PORT = 552;

/** The port of the gateway at which containers reach their keys in the store. */
export const STORE_PORT = 579;

/** The port of the gateway at which the container of the user's own proxy reaches the dashboard. */
export const DASHBOARD_PORT = 580;

/** The directory in which `ip netns` mounts network namespaces. */
export const NAMESPACES = "/run/netns";

/** Marks the routes that this package owns. */
export const ROUTE_PROTOCOL = 210;

/** Returns the name of the host's end of a container's veth pair. */
export function vethName(address: string): string {
  return `${VETH_PREFIX}${parseAddress(address) % 256}`;
}

/**
 * Returns the MAC address of the link that stands for an IPv4 address. A link must get it when it is
 * created: udev replaces a random one some time later, and neighbours would keep the old one.
 */
export function macAddress(address: string): string {
  const octets = address.split(".").map((octet) => Number(octet).toString(16).padStart(2, "0"));
  return ["02", "f1", ...octets].join(":");
}
