import { gatewayAddress } from "../addresses.js";
import { macAddress, NAMESPACES, vethName } from "../names.js";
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
}

/** A container that needs a network namespace and a veth pair. */
export interface Connection extends ConnectOptions {
  readonly address: string;
  /** The name in /run/netns. */
  readonly namespace: string;
  readonly mtu: number;
  readonly publishesPorts: boolean;
}

/** Linux 6.1 hides it from user namespaces. Servers that cannot read it use a short backlog. */
const ALWAYS_NEEDED = "net.core.somaxconn";

/** The link group that veth pairs join just before they are deleted: "flot" in ASCII. */
const DELETION_GROUP = 0x666c6f74;

/**
 * Returns the shell lines that connect containers. They share one `ip` on the host. The steps inside
 * their namespaces need a process each, and run concurrently.
 */
export function planConnect(connections: readonly Connection[]): string[] {
  const holders = connections.filter(({ delegate }) => delegate).map(holderOf);
  return [
    ...["held=$(", ...holders, ":)"],
    `trap 'for word in $held; do case $word in *[!0-9]*) ;; *) kill $word || :; esac; done' EXIT`,
    '{ echo "$held"',
    ...connections.flatMap(hostLines),
    "} | ip -batch -",
    "jobs=",
    ...connections.flatMap(namespaceLines),
    "status=0; for job in $jobs; do wait $job || status=1; done; exit $status",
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

/** A process that holds the new namespaces prints the command that names them, unless a check fails. */
function holderOf({ namespace, sysctls = [] }: Connection): string {
  const checks = [ALWAYS_NEEDED, ...sysctls]
    .filter((sysctl) => /^net(?:\.[\w-]+)+$/.test(sysctl))
    // The namespace has no eth0 yet.
    .map((sysctl) => `test -e /proc/sys/${sysctl.replace(".eth0.", ".lo.").replaceAll(".", "/")}`);
  const script = [...checks, `echo netns attach ${namespace} $$`, "exec sleep 30 >&-"];
  return `unshare --user --net sh -c '${script.join(" && ")}' 2>/dev/null &`;
}

function hostLines({ address, namespace, mtu }: Connection): string[] {
  const link = vethName(address);
  return [
    `case $held in *" ${namespace} "*) ;; *) echo netns add ${namespace}; esac`,
    `echo link add name ${link} address ${macAddress(address)} mtu ${mtu} type veth peer name eth0 mtu ${mtu} netns ${namespace}`,
    `echo address add ${gatewayAddress(`${address}/24`)} peer ${address}/32 dev ${link}`,
    `echo link set ${link} up`,
  ];
}

function namespaceLines({ address, namespace, publishesPorts }: Connection): string[] {
  const gateway = gatewayAddress(`${address}/24`);
  const routeLocalnet = (link: string): string =>
    `echo 1 > /proc/sys/net/ipv4/conf/${link}/route_localnet`;
  const script = `ip -batch -; ${routeLocalnet("eth0")}; exec nft "$0"`;
  const resolver = planResolver(address, gateway);
  return [
    ...(publishesPorts ? [routeLocalnet(vethName(address))] : []),
    `nsenter --net=${NAMESPACES}/${namespace} sh -ec '${script}' '${resolver}' <<'END' &`,
    "link set lo up",
    `address add ${address}/32 dev eth0`,
    "link set eth0 up",
    `route add ${gateway} dev eth0 scope link`,
    `route add default via ${gateway}`,
    "END",
    'jobs="$jobs $!"',
  ];
}
