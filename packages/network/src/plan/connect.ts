import { gatewayAddress, parseAddress } from "../addresses.js";
import { macAddress, NAMESPACES, vethName } from "../names.js";
import type { PublishedPorts } from "../state.js";
import type { Endpoint } from "./interfaces.js";
import { planResolver } from "./resolver.js";

/** Options of `HostNetwork.connect`. */
export interface ConnectOptions {
  /**
   * Lets a new user namespace without ID mappings own the network namespace. A container runtime
   * maps and joins it, so that the container can open raw sockets. The host's user namespace stays
   * the owner if the kernel refuses a new one, or hides one of `sysctls` from it.
   */
  readonly delegate?: boolean | undefined;
  /** The names of the kernel parameters that the container sets. */
  readonly sysctls?: readonly string[] | undefined;
  /** A name server on the container's loopback. The host reaches it at the container's `DNS_PORT`. */
  readonly loopbackResolver?: string | undefined;
  /** Its networks, in the order of their interfaces. */
  readonly endpoints?: readonly Endpoint[] | undefined;
  /** Ports that a process serves on the host's IPv6 addresses while the container is connected. */
  readonly ipv6Ports?: readonly PublishedPorts[] | undefined;
}

/** A container that needs a network namespace and a veth pair. */
export interface Connection extends ConnectOptions {
  readonly address: string;
  /** The name in /run/netns. */
  readonly namespace: string;
  readonly mtu: number;
  /** The cluster's address range. By default, the container has only a default route. */
  readonly range?: string | undefined;
  readonly publishesPorts: boolean;
}

/** Linux 6.1 hides it from user namespaces. Servers that cannot read it use a short backlog. */
const ALWAYS_NEEDED = "net.core.somaxconn";

/** The link group that veth pairs join just before they are deleted: "flot" in ASCII. */
const DELETION_GROUP = 0x666c6f74;

/** Returns the arguments of `host/connect.pl` that describe one container. */
export function planConnect(connection: Connection): string[] {
  const { address, namespace, mtu, delegate, sysctls = [], publishesPorts } = connection;
  const { range, loopbackResolver } = connection;
  if (loopbackResolver !== undefined) parseAddress(loopbackResolver);
  const [link, gateway] = [vethName(address), gatewayAddress(`${address}/24`)];
  const needed = [ALWAYS_NEEDED, ...sysctls]
    .filter((sysctl) => /^net(?:\.[\w-]+)+$/.test(sysctl))
    // The namespace has no eth0 yet.
    .map((sysctl) => `/proc/sys/${sysctl.replace(".eth0.", ".lo.").replaceAll(".", "/")}`);
  const commands = [
    `link add name ${link} address ${macAddress(address)} mtu ${mtu} type veth peer name eth0 mtu ${mtu} netns ${namespace}`,
    `address add ${gateway} peer ${address}/32 dev ${link}`,
    `link set ${link} up`,
  ];
  return [
    `${NAMESPACES}/${namespace}`,
    address,
    gateway,
    delegate ? needed.join(" ") : "",
    commands.join("\n"),
    publishesPorts ? link : "",
    planResolver(address, gateway, loopbackResolver),
    range ?? "",
  ];
}

/**
 * Returns the lines of `ip -batch` that remove containers' links and namespaces. The kernel waits for
 * a grace period after each deletion, and only once for a whole group.
 */
export function planDisconnect(
  connections: readonly Pick<Connection, "address" | "namespace">[],
): string[] {
  return [
    ...connections.map(({ address }) => `link set ${vethName(address)} group ${DELETION_GROUP}`),
    `link delete group ${DELETION_GROUP}`,
    ...connections.map(({ namespace }) => `netns delete ${namespace}`),
  ];
}
