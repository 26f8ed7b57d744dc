import { contains, gatewayAddress, overlaps } from "../addresses.js";
import { NetworkError } from "../errors.js";
import {
  BRIDGE,
  macAddress,
  PREFIX,
  ROUTE_PROTOCOL,
  TUNNEL_LINKS,
  TUNNEL_PORTS,
  UNDERLAY_LINK,
  UNDERLAY_MTU,
  VETH_PREFIX,
  vethName,
} from "../names.js";
import {
  checkState,
  type HostState,
  localContainers,
  type Peer,
  serviceRangeOf,
} from "../state.js";

/** A network interface of the host. */
export interface Link {
  readonly name: string;
  readonly mtu: number;
  readonly mac?: string | undefined;
  /** IPv4 addresses, without prefix lengths. */
  readonly addresses: readonly string[];
}

/** An IPv4 route of the host. */
export interface Route {
  /** A network, such as `0.0.0.0/0`. */
  readonly destination: string;
  readonly link: string | undefined;
  /** This package added it. */
  readonly isOwn: boolean;
}

/** The links, routes and named network namespaces that the host has. */
export interface Observed {
  readonly links: readonly Link[];
  /** The routes of the main table. */
  readonly routes: readonly Route[];
  /** The routes of the tables that policy rules select, such as Tailscale's table 52. */
  readonly policyRoutes?: readonly Route[];
  /** The names in /run/netns. */
  readonly namespaces: readonly string[];
}

/** WireGuard's overhead, which exceeds VXLAN's. Using it for both lets the backend change under running containers. */
const TUNNEL_OVERHEAD = 80;
/** It is higher than that of any route to a bridge. The boot service of `flotilla migrate` has it too. */
const RESERVATION_METRIC = 65_535;

/** Returns the MTU of the tunnel and the containers. */
export function overlayMtu({ endpoint, mtu }: HostState, { links, routes }: Observed): number {
  if (mtu !== undefined) return mtu;
  const outward = routes.find(({ destination }) => destination === "0.0.0.0/0")?.link;
  const link =
    links.find(({ name, addresses }) => name !== "lo" && addresses.includes(endpoint)) ??
    links.find(({ name }) => name === outward);
  return (link?.mtu ?? 1500) - TUNNEL_OVERHEAD;
}

/** Returns the routes that a range must avoid. Routes wider than /8 stand for the default route, as VPNs add them. */
export function foreignRoutes({ routes, links }: Observed): Route[] {
  const isOwnLink = (name: string | undefined): boolean => name?.startsWith(PREFIX) === true;
  const routed = routes.filter(
    ({ destination, link, isOwn }) => !isOwn && !isOwnLink(link) && !/\/[0-7]$/.test(destination),
  );
  // An address with the prefix /32 has no route in the main table.
  const unrouted = links.flatMap(({ name, addresses }) =>
    addresses
      .filter((address) => !isOwnLink(name) && !address.startsWith("127."))
      .filter((address) => !routed.some(({ destination }) => contains(destination, address)))
      .map((address) => ({ destination: `${address}/32`, link: name, isOwn: false })),
  );
  return [...routed, ...unrouted];
}

/** Returns a `range-clash` error if the host already uses a part of the range. */
export function findClash(range: string, observed: Observed): NetworkError | undefined {
  const route = foreignRoutes(observed).find(({ destination }) => overlaps(range, destination));
  if (route === undefined) return undefined;
  const used = `${route.destination}${route.link === undefined ? "" : ` on ${route.link}`}`;
  return new NetworkError("range-clash", `the container range ${range} overlaps ${used}`, {
    hint: "remove that route, or choose another range",
  });
}

/** Returns the peers that need the backend's tunnel, and that it can reach. */
export function reachablePeers({ peers, backend }: HostState): Peer[] {
  return peers
    .filter(({ underlay }) => underlay !== "direct")
    .filter(({ wireguardKey }) => backend === "vxlan" || wireguardKey !== undefined);
}

/**
 * Returns the lines of `ip -batch` that give the host its bridge, tunnel and routes, and remove what is
 * stale. Repeating them interrupts no traffic. A WireGuard link must exist already.
 */
export function planLinks(state: HostState, observed: Observed): string[] {
  checkState(state);
  const { range, subnet, subnets = [], reservedSubnets = [] } = state;
  const gateway = gatewayAddress(subnet);
  const virtual = [{ subnet: serviceRangeOf(state), gateway }, ...subnets];
  const gateways = virtual.map((one) => one.gateway);
  const peers = reachablePeers(state);
  // The underlay has another owner, which may not have created its link yet.
  const hasUnderlay = observed.links.some(({ name }) => name === UNDERLAY_LINK);
  const direct = state.peers.filter(({ underlay }) => hasUnderlay && underlay === "direct");
  const bridge = observed.links.find(({ name }) => name === BRIDGE);
  const oldAddresses = bridge?.addresses.filter((address) => !gateways.includes(address)) ?? [];
  const routes = new Set([
    ...virtual.map((one) => one.subnet),
    ...[...peers, ...direct].flatMap(routesTo).map(([to]) => to),
  ]);
  const unreachable = new Set([range, ...reservedSubnets]);
  const staleRoutes = observed.routes.filter(
    ({ isOwn, destination, link }) => isOwn && !(link ? routes : unreachable).has(destination),
  );
  const links = new Set(localContainers(state).map(({ address }) => vethName(address)));
  if (peers.length > 0) links.add(TUNNEL_LINKS[state.backend]);
  const isRemovable = (name: string): boolean =>
    name.startsWith(VETH_PREFIX) || Object.values(TUNNEL_LINKS).includes(name);
  const staleLinks = observed.links.filter(({ name }) => isRemovable(name) && !links.has(name));
  return [
    ...reservedSubnets.map(
      (to) =>
        `route replace unreachable ${to} proto ${ROUTE_PROTOCOL} scope link metric ${RESERVATION_METRIC}`,
    ),
    ...staleRoutes.map(
      ({ destination, link }) =>
        `route flush ${destination} proto ${ROUTE_PROTOCOL} type ${link ? "unicast" : "unreachable"}`,
    ),
    ...(bridge ? [] : [`link add name ${BRIDGE} type bridge`]),
    ...gateways.map((address) => `address replace ${address}/32 dev ${BRIDGE}`),
    ...oldAddresses.map((address) => `address flush dev ${BRIDGE} to ${address}/32`),
    `link set ${BRIDGE} up`,
    // Without it, packets for unassigned addresses would follow the default route. Docker keeps its
    // new networks clear only of routes that have the scope link.
    `route replace unreachable ${range} proto ${ROUTE_PROTOCOL} scope link`,
    ...virtual.map(
      (to) => `route replace ${to.subnet} dev ${BRIDGE} src ${to.gateway} proto ${ROUTE_PROTOCOL}`,
    ),
    ...(peers.length === 0 ? [] : planTunnel(state, peers, observed)),
    ...direct
      .flatMap(routesTo)
      .map(
        ([to, limit]) =>
          `route replace ${to} dev ${UNDERLAY_LINK} src ${gateway} proto ${ROUTE_PROTOCOL}${limit}`,
      ),
    ...staleLinks.map(({ name }) => `link delete ${name}`),
  ];
}

function planTunnel(state: HostState, peers: readonly Peer[], observed: Observed): string[] {
  const { backend, endpoint, subnet } = state;
  const link = TUNNEL_LINKS[backend];
  const mtu = overlayMtu(state, observed);
  const own = `dev ${link} src ${gatewayAddress(subnet)} proto ${ROUTE_PROTOCOL}`;
  if (backend === "wireguard") {
    return [
      `link set ${link} mtu ${mtu} up`,
      ...peers.flatMap(routesTo).map(([to, limit]) => `route replace ${to} ${own}${limit}`),
    ];
  }
  const existing = observed.links.find(({ name }) => name === link);
  const mac = macOf(subnet);
  // Behind NAT, the host does not have the address that its peers know.
  const owner = observed.links.find(({ addresses }) => addresses.includes(endpoint))?.name;
  // In external mode each route names its peer, so no forwarding database has to be kept in step.
  const type = `vxlan external nolearning dstport ${TUNNEL_PORTS.vxlan}`;
  return [
    ...(existing ? [] : [`link add name ${link} address ${mac} type ${type}`]),
    ...(existing && existing.mac !== mac ? [`link set ${link} address ${mac}`] : []),
    `link set ${link} mtu ${mtu} up`,
    ...peers.flatMap((peer) => {
      const via = gatewayAddress(peer.subnet);
      const isLocal = owner === UNDERLAY_LINK ? peer.underlay !== undefined : owner !== undefined;
      const encap = `encap ip id 1 ${isLocal ? `src ${endpoint} ` : ""}dst ${peer.endpoint} csum`;
      return [
        `neighbour replace ${via} lladdr ${macOf(peer.subnet)} dev ${link} nud permanent`,
        ...routesTo(peer).map(
          ([to, limit]) => `route replace ${to} ${encap} via ${via} ${own} onlink${limit}`,
        ),
      ];
    }),
  ];
}

/**
 * Returns the destinations of a peer's routes, each with its options. With an MTU on the route, this
 * host tells running containers to send smaller packets. The peer's gateway keeps the tunnel's MTU, so
 * that probes can find out when the path has recovered.
 */
function routesTo(peer: Peer): (readonly [to: string, options: string])[] {
  const { subnet, underlay } = peer;
  const mtu = peer.mtu ?? (underlay === "nested" ? UNDERLAY_MTU - TUNNEL_OVERHEAD : undefined);
  if (mtu === undefined) return [[subnet, ""]];
  return [
    [subnet, ` mtu ${mtu}`],
    [`${gatewayAddress(subnet)}/32`, ""],
  ];
}

/** Each machine's VXLAN link has a MAC address that follows from its subnet, so peers need no ARP. */
function macOf(subnet: string): string {
  return macAddress(gatewayAddress(subnet));
}

/** The input of `wg syncconf`. It contains the private key. */
export function planWireguard(state: HostState, privateKey: string): string {
  checkState(state);
  const port = TUNNEL_PORTS.wireguard;
  const peers = reachablePeers(state).flatMap(({ wireguardKey, endpoint, subnet }) => [
    "[Peer]",
    `PublicKey = ${wireguardKey}`,
    `Endpoint = ${endpoint}:${port}`,
    `AllowedIPs = ${subnet}`,
    // It also makes a rebooted machine start a handshake at once, which its peers would delay by 15 s.
    "PersistentKeepalive = 25",
  ]);
  return ["[Interface]", `PrivateKey = ${privateKey}`, `ListenPort = ${port}`, ...peers, ""].join(
    "\n",
  );
}
