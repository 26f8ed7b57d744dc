import { gatewayAddress, parseAddress, parseCidr } from "../addresses.js";
import { NetworkError } from "../errors.js";
import { macAddress, PREFIX, ROUTE_PROTOCOL } from "../names.js";
import { checkPorts, type PublishedPorts, type Subnet } from "../state.js";

/** The way of a macvlan or ipvlan interface to the host's own network. */
export interface Uplink {
  readonly driver: "macvlan" | "ipvlan";
  /** An interface of the host. `eth0.50` is created as a VLAN of `eth0` if it is missing. */
  readonly parent: string;
  /** As in ip-link(8). `bridge` for macvlan and `l2` for ipvlan by default. */
  readonly mode?: string | undefined;
}

/** A container's place on one of its networks. */
export interface Endpoint {
  /** Its address, if the network has a subnet of its own. */
  readonly own?: (Subnet & { readonly address: string }) | undefined;
  /** It needs `own`. Without it, the network is a part of the cluster's. */
  readonly uplink?: Uplink | undefined;
  readonly mac?: string | undefined;
  /** The network gives no default route. */
  readonly internal?: boolean | undefined;
  /** The network has the default route. By default, the first one that is not internal has it. */
  readonly isGateway?: boolean | undefined;
}

/** A connected container, and the cluster's addresses. */
export interface InterfaceFacts {
  readonly address: string;
  readonly namespace: string;
  readonly range: string;
  readonly serviceRange: string;
  readonly endpoints: readonly Endpoint[];
  /** Its published ports, of both address families. */
  readonly ports: readonly PublishedPorts[];
}

/** The commands that turn a container's one interface into those of its endpoints. */
export interface InterfacePlan {
  /** Shell lines for the host. */
  readonly host: readonly string[];
  /** Lines of `ip -batch` for the container's namespace. */
  readonly inside: readonly string[];
  /** nftables rules for the container's namespace. */
  readonly rules: readonly string[];
}

/** The link group of macvlan and ipvlan interfaces in their namespace. */
export const UPLINK_GROUP = 210;

/** The name of the cluster's interface in a container whose networks all have uplinks. */
const HIDDEN_LINK = "cluster0";

/**
 * Returns the address of a container's host name. The container sends from it, and gets there what
 * arrives for its address in the cluster's range.
 */
export function mainAddress(
  address: string,
  endpoints: readonly (Pick<Endpoint, "own" | "isGateway"> & { readonly uplink?: unknown })[],
): string {
  const routed = endpoints.filter(({ uplink }) => uplink === undefined);
  const candidates = (routed.length > 0 ? routed : endpoints).filter(({ own }) => own);
  const main = candidates.find(({ isGateway }) => isGateway) ?? candidates[0];
  return main?.own?.address ?? address;
}

/** Returns the endpoint that has a container's default route, or undefined if all are internal. */
export function outwardEndpoint<T extends Pick<Endpoint, "internal" | "isGateway">>(
  endpoints: readonly T[],
): T | undefined {
  const candidates = endpoints.filter(({ internal }) => !internal);
  return candidates.find(({ isGateway }) => isGateway) ?? candidates[0];
}

/** Tells whether a container needs more than an `eth0` with its address in the cluster's range. */
export function needsInterfaces(endpoints: readonly Endpoint[]): boolean {
  return endpoints.some(({ own, mac }) => own !== undefined || mac !== undefined);
}

/**
 * Plans a container's interfaces. Hosts and tunnels carry only addresses of the cluster's range, and
 * the container's own namespace translates between that address and those in its networks' subnets.
 */
export function planInterfaces(facts: InterfaceFacts): InterfacePlan {
  const { address, namespace, range, endpoints } = facts;
  endpoints.forEach(checkEndpoint);
  const routed = endpoints.filter(({ uplink }) => uplink === undefined);
  const links = endpoints.filter((one) => one.uplink !== undefined || one === routed[0]);
  const nameOf = (one: Endpoint): string => `eth${links.indexOf(one)}`;
  const link = routed[0] === undefined ? HIDDEN_LINK : nameOf(routed[0]);
  const direct = links.filter(({ uplink }) => uplink !== undefined);
  // Older kernels look for a new link's name in the host's namespace too.
  const draftOf = (one: Endpoint): string =>
    `${PREFIX}u${parseAddress(address) % 256}-${links.indexOf(one)}`;
  const subnets = routed.flatMap(({ own }) => own ?? []);
  const [main, gateway] = [mainAddress(address, endpoints), gatewayAddress(`${address}/24`)];
  const mac = routed.find((one) => one.mac)?.mac;
  const via = `via ${gateway} dev ${link}`;
  const outward = outwardEndpoint(endpoints) ?? routed[0];
  const nextHop = (one: Endpoint): string => {
    if (one.uplink === undefined) return `${via} src ${main}`;
    const isRouted = one.uplink.mode?.startsWith("l3");
    return `${isRouted ? "" : `via ${one.own?.gateway} `}dev ${nameOf(one)}`;
  };
  const inside = [
    "link set eth0 down",
    "address flush dev eth0",
    `link set eth0 name ${link}${mac ? ` address ${mac}` : ""}`,
    ...direct.flatMap((one) => [
      `link set ${draftOf(one)} name ${nameOf(one)} group ${UPLINK_GROUP}`,
      `address add ${withPrefix(one.own!.address, one.own!.subnet)} broadcast + dev ${nameOf(one)}`,
      `link set ${nameOf(one)} up`,
    ]),
    ...subnets.map(
      (own) => `address add ${withPrefix(own.address, own.subnet)} dev ${link} metric 1`,
    ),
    `address add ${withPrefix(address, range)} dev ${link} metric 1`,
    `link set ${link} up`,
    `route add ${gateway} dev ${link} src ${main}`,
    `route add ${range} ${via} src ${main}`,
    ...subnets.map((own) => `route add ${own.subnet} ${via} src ${own.address}`),
    ...(outward === undefined ? [] : [`route add default ${nextHop(outward)}`]),
    // The answers of a published port must return through the host that has translated it.
    ...(direct.length > 0 && routed.length > 0
      ? [
          `route add default ${via} table ${ROUTE_PROTOCOL}`,
          `rule add from ${main} table ${ROUTE_PROTOCOL}`,
        ]
      : []),
    ...(links.length > 1 ? replyRoutes(direct, nextHop) : []),
  ];
  return {
    host: direct.flatMap((one) => uplinkLines(one, draftOf(one), namespace)),
    inside,
    rules: translation(facts, link, main, subnets),
  };
}

/**
 * Makes the replies from each uplink's address leave through that uplink, wherever the default route is.
 * The kernel tries the rule that was added last first.
 */
function replyRoutes(
  uplinks: readonly Endpoint[],
  nextHop: (uplink: Endpoint) => string,
): string[] {
  return uplinks.flatMap((uplink, index) => {
    if (uplink.internal) return [];
    const table = `table ${ROUTE_PROTOCOL + 1 + index}`;
    const rule = `rule add from ${uplink.own!.address}`;
    const others = uplinks.filter((other) => other !== uplink);
    return [
      `route add default ${nextHop(uplink)} ${table}`,
      `${rule} ${table}`,
      // All routes but the default one still apply: to the subnet, the cluster, or a VPN's clients.
      `${rule} table main suppress_prefixlength 0`,
      // A client in another uplink's subnet has come through the router, which must see the reply.
      ...others.map(({ own }) => `${rule} to ${own!.subnet} ${table}`),
    ];
  });
}

function uplinkLines({ own, uplink, mac }: Endpoint, name: string, namespace: string): string[] {
  const { driver, parent, mode = driver === "macvlan" ? "bridge" : "l2" } = uplink!;
  const [, trunk, vlan] = /^(.+)\.(\d+)$/.exec(parent) ?? [];
  // A MAC address that follows from the address keeps the neighbours' caches valid after a move.
  const hasOwnMac = driver === "macvlan" && mode !== "passthru";
  const chosen = mac ?? (hasOwnMac ? macAddress(own!.address) : undefined);
  const exists = `ip link show dev ${parent} >/dev/null 2>&1`;
  // Another container may create the VLAN at the same time.
  const createVlan = `ip link add link ${trunk} name ${parent} up type vlan id ${vlan} || ${exists}`;
  return [
    ...(vlan === undefined ? [] : [`${exists} || ${createVlan}`]),
    `ip link add link ${parent} name ${name}${chosen ? ` address ${chosen}` : ""} netns ${namespace} type ${driver} mode ${mode}`,
  ];
}

function translation(
  facts: InterfaceFacts,
  link: string,
  main: string,
  subnets: readonly NonNullable<Endpoint["own"]>[],
): string[] {
  const { address, range, serviceRange, endpoints } = facts;
  const all = endpoints.flatMap(({ own }) => own?.address ?? []);
  if (all.length === 0) return [];
  const fromHost = `ip saddr ${range} ip saddr != ${serviceRange} ip saddr & 0.0.0.255 == 0.0.0.1`;
  const chain = (name: string, hook: string, rules: readonly string[]): string[] => [
    `  chain ${name} {`,
    `    type nat hook ${hook};`,
    ...rules.map((rule) => `    ${rule}`),
    "  }",
  ];
  return [
    `table ip ${PREFIX} {`,
    ...chain("own_addresses", "prerouting priority -105", [
      ...subnets.map((own) => `ip saddr ${own.subnet} ip daddr ${address} dnat to ${own.address}`),
      `ip daddr ${address} dnat to ${main}`,
    ]),
    // As in Docker, the machines connect from the subnet's gateway, which access rules allow.
    ...chain("own_gateways", "input priority 95", [
      ...untranslatedPorts(facts, main),
      ...subnets.map((own) => `${fromHost} ip daddr ${own.address} snat to ${own.gateway}`),
    ]),
    ...chain("cluster_address", "postrouting priority 95", [
      `oifname "${link}" ip saddr { ${all.join(", ")} } snat to ${address}`,
    ]),
    "}",
  ];
}

/**
 * In Docker, published ports arrive through the network with the default route. Their relayed clients
 * must not appear in another network's subnet, which the container may trust as that of its proxy.
 */
function untranslatedPorts({ address, endpoints, ports }: InterfaceFacts, main: string): string[] {
  const publishing = outwardEndpoint(endpoints.filter(({ uplink }) => uplink === undefined));
  if (publishing === undefined || publishing.own?.address === main) return [];

  ports.forEach(checkPorts);
  const gateway = gatewayAddress(`${address}/24`);
  const rules = ports.map(({ protocol, container, count }) => {
    const numbers = count === 1 ? container : `${container}-${container + count - 1}`;
    return `ip saddr ${gateway} ${protocol} dport ${numbers} accept`;
  });
  return [...new Set(rules)];
}

function withPrefix(address: string, network: string): string {
  return address + network.slice(network.indexOf("/"));
}

/** The values go into shell lines. */
function checkEndpoint({ own, uplink, mac }: Endpoint): void {
  if (own !== undefined) {
    parseCidr(own.subnet);
    [own.address, own.gateway].forEach(parseAddress);
  }
  const words = uplink === undefined ? [] : [uplink.driver, uplink.parent, uplink.mode ?? "l2"];
  const isValid =
    words.every((word) => /^\w[\w.-]{0,14}$/.test(word)) &&
    (uplink === undefined || own !== undefined) &&
    (mac === undefined || /^[\da-f]{2}(?::[\da-f]{2}){5}$/i.test(mac));
  if (isValid) return;
  const text = JSON.stringify({ own, uplink, mac });
  throw new NetworkError("invalid-argument", `${text} is not a valid endpoint`);
}
