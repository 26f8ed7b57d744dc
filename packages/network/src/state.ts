import { isIP } from "node:net";
import { contains, parseAddress, parseCidr, serviceRange } from "./addresses.js";
import { NetworkError } from "./errors.js";

/** The smallest MTU of a tunnel: every IPv4 host accepts packets of this size. */
export const MTU_MIN = 576;

/** The tunnel between machines. Only WireGuard encrypts. */
export type Backend = "vxlan" | "wireguard";

/** Another machine. */
export interface Peer {
  readonly subnet: string;
  /** Its address outside the tunnel. */
  readonly endpoint: string;
  /** Base64. With the WireGuard backend, a peer without a key gets no route. */
  readonly wireguardKey?: string | undefined;
  /** The largest packet that reaches it through the tunnel, if that is less than the tunnel's MTU. */
  readonly mtu?: number | undefined;
  /** Present if the underlay leads to it: `direct`, or with the tunnel `nested` in it. */
  readonly underlay?: "direct" | "nested" | undefined;
  /** It reaches only the containers that share a network with its own, and their `routedPorts`. */
  readonly restricted?: boolean | undefined;
}

/** Consecutive host ports that lead to consecutive ports of a container. */
export interface PublishedPorts {
  /** All of the host's addresses by default. */
  readonly ip?: string | undefined;
  readonly host: number;
  readonly container: number;
  readonly count: number;
  readonly protocol: "tcp" | "udp";
}

/** The subnet of one network. */
export interface Subnet {
  readonly subnet: string;
  readonly gateway: string;
}

/** A container on any machine. It is local if its address is in the host's subnet. */
export interface Container {
  readonly address: string;
  /** Two containers can talk if they have a name in common here. */
  readonly networks: readonly string[];
  /** The container can reach nothing outside its networks. */
  readonly internal?: boolean | undefined;
  /** Although it is internal, it reaches the host's services at the gateways of its subnets. */
  readonly reachesGateways?: boolean | undefined;
  /** The container can reach DNS, but no machine, published port or link-local address. */
  readonly outsideOnly?: boolean | undefined;
  /** The container cannot connect to hosts other than its own. Its published ports stay open. */
  readonly noOutbound?: boolean | undefined;
  /** Its ports are published although it is internal. */
  readonly keepsPorts?: boolean | undefined;
  /** Ignored unless the container is local, and not internal or `keepsPorts`. */
  readonly ports?: readonly PublishedPorts[] | undefined;
  /**
   * By network: the address of the service of which it is the only container. The other containers of
   * that network see its connections come from there, and so know it by one address.
   */
  readonly knownAs?: Readonly<Record<string, string>> | undefined;
  /**
   * Its address in the subnet that has its default route. Its host's processes see its connections come
   * from there, unless it connects to the gateway of another of its subnets.
   */
  readonly outwardAddress?: string | undefined;
  /** Its addresses on macvlan and ipvlan networks. Its own host reaches them through the veth pair. */
  readonly uplinkAddresses?: readonly string[] | undefined;
  /** The TCP ports that the processes of restricted peers may reach. Ignored unless the container is local. */
  readonly routedPorts?: readonly number[] | undefined;
  /** Its machine does not answer. A service that drops it also drops its established connections. */
  readonly unreachable?: boolean | undefined;
}

/** A virtual address. New connections to it go to its backends in turn, or are refused if it has none. */
export interface Service {
  readonly address: string;
  readonly backends: readonly string[];
}

/** Makes new TCP connections wait, whether or not a container would accept them. Open ones continue. */
export interface Pause {
  /** Service addresses. */
  readonly addresses: readonly string[];
  /** Ports of this host. `ip` may be an IPv6 address. */
  readonly ports: readonly PublishedPorts[];
  /** Local containers, which get no new connections from other machines. */
  readonly containers?: readonly string[] | undefined;
  /** When it ends by itself, in milliseconds since 1970. It is rounded up to a second. */
  readonly untilMs: number;
  /** How long each connection waits at most, from its first packet. By default, until the pause ends. */
  readonly waitMs?: number | undefined;
}

/** The desired network of one host. */
export interface HostState {
  /** Contains all subnets and service addresses. */
  readonly range: string;
  /** The part of the range that holds the service addresses. Its last sixteenth by default. */
  readonly serviceRange?: string | undefined;
  /** This host's /24. */
  readonly subnet: string;
  /** This host's address outside the tunnel. */
  readonly endpoint: string;
  readonly backend: Backend;
  /** The MTU of the tunnel and of new containers. By default it follows from the host's. */
  readonly mtu?: number | undefined;
  readonly peers: readonly Peer[];
  readonly containers: readonly Container[];
  readonly services: readonly Service[];
  /** The addresses and ports whose container is being replaced. */
  readonly pauses?: readonly Pause[] | undefined;
  /**
   * Subnets outside the range. The host has each one's gateway. Their other addresses are those of
   * `services`, or are refused.
   */
  readonly subnets?: readonly Subnet[] | undefined;
  /**
   * Subnets that Docker must not give to a new network, also while they have no containers. Each gets an
   * `unreachable` route, which yields to any other route to the same subnet.
   */
  readonly reservedSubnets?: readonly string[] | undefined;
  /** TCP ports that containers cannot reach on any address of this host. */
  readonly protectedPorts: readonly number[];
  /** TCP listeners on other hosts that containers cannot reach. */
  readonly protectedEndpoints: readonly { readonly address: string; readonly port: number }[];
}

/** Returns the containers in the host's own subnet. */
export function localContainers({ subnet, containers }: HostState): Container[] {
  const prefix = subnet.slice(0, subnet.lastIndexOf(".") + 1);
  return containers.filter(({ address }) => address.startsWith(prefix));
}

/** Tells whether the packets of containers arrive on the underlay's link. */
export function usesUnderlay({ peers }: HostState): boolean {
  return peers.some(({ underlay }) => underlay === "direct");
}

/** Returns the network that holds the service addresses. */
export function serviceRangeOf(state: HostState): string {
  return state.serviceRange ?? serviceRange(state.range);
}

/** Throws `invalid-argument` unless every value that goes into a command has its expected form. */
export function checkState(state: HostState): void {
  const { range, subnet, endpoint, peers, containers, services, protectedEndpoints } = state;
  parseCidr(range);
  check(
    state.backend === "vxlan" || state.backend === "wireguard",
    state.backend,
    "vxlan or wireguard",
  );
  for (const { networks } of containers)
    check(Array.isArray(networks), networks, "a list of networks");
  parseCidr(serviceRangeOf(state));
  for (const peer of [{ subnet, endpoint }, ...peers]) {
    parseAddress(peer.endpoint);
    const isSubnet = parseCidr(peer.subnet).size === 256 && peer.subnet.endsWith(".0/24");
    const isInRange = isSubnet && contains(range, peer.subnet.slice(0, -3));
    check(isInRange, peer.subnet, `a /24 in ${range}`);
  }
  for (const { wireguardKey: key } of peers) {
    check(key === undefined || /^[A-Za-z0-9+/]{43}=$/.test(key), key, "a WireGuard key");
  }
  for (const { mtu = MTU_MIN } of [state, ...peers]) {
    check(Number.isInteger(mtu) && mtu >= MTU_MIN && mtu <= 65_535, mtu, "an MTU");
  }
  for (const { address } of [...containers, ...services, ...protectedEndpoints]) {
    parseAddress(address);
  }
  for (const { knownAs = {} } of containers) Object.values(knownAs).forEach(parseAddress);
  for (const { outwardAddress } of containers) {
    if (outwardAddress !== undefined) parseAddress(outwardAddress);
  }
  for (const { backends } of services) backends.forEach(parseAddress);
  for (const ports of containers.flatMap((container) => container.ports ?? [])) {
    parseAddress(ports.ip ?? "0.0.0.0");
    checkPorts(ports);
  }
  for (const { routedPorts = [] } of containers) routedPorts.forEach(checkPort);
  for (const { uplinkAddresses = [] } of containers) uplinkAddresses.forEach(parseAddress);
  for (const own of state.subnets ?? []) {
    check(contains(own.subnet, own.gateway), own.gateway, `in ${own.subnet}`);
  }
  for (const reserved of state.reservedSubnets ?? []) parseCidr(reserved);
  [...state.protectedPorts, ...protectedEndpoints.map(({ port }) => port)].forEach(checkPort);
  state.pauses?.forEach(checkPause);
}

function checkPause({ addresses, ports, containers = [], untilMs, waitMs = 1 }: Pause): void {
  [...addresses, ...containers].forEach(parseAddress);
  ports.forEach(checkPorts);
  for (const { ip = "::" } of ports) check(isIP(ip) !== 0 && !ip.includes("%"), ip, "an address");
  check(Number.isFinite(untilMs) && untilMs > 0, untilMs, "a time");
  check(Number.isFinite(waitMs) && waitMs > 0, waitMs, "a duration");
}

/** Throws `invalid-argument` unless the numbers and the protocol are valid. */
export function checkPorts({ host, container, count, protocol }: PublishedPorts): void {
  [count, host, container, host + count - 1, container + count - 1].forEach(checkPort);
  check(protocol === "tcp" || protocol === "udp", protocol, "tcp or udp");
}

/** Throws `invalid-argument` unless the number is a port. */
export function checkPort(port: number): void {
  check(Number.isInteger(port) && port >= 1 && port <= 65_535, port, "a port");
}

function check(isValid: boolean, value: unknown, expected: string): void {
  if (isValid) return;
  throw new NetworkError("invalid-argument", `${JSON.stringify(value)} is not ${expected}`);
}
