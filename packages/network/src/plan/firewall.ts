import { gatewayAddress } from "../addresses.js";
import {
  DASHBOARD_PORT,
  DNS_OVERFLOW_PORT,
  DNS_PORT,
  PREFIX,
  PROBE_PORT,
  STORE_PORT,
  TUNNEL_PORTS,
  UNDERLAY_LINK,
  VETH_PREFIX,
  vethName,
} from "../names.js";
import {
  type Container,
  checkState,
  type HostState,
  localContainers,
  type PublishedPorts,
  serviceRangeOf,
  usesUnderlay,
} from "../state.js";
import { addressMap, baseChain, chain, type Entry, hashOf, set, verdictMap } from "./objects.js";
import { pauseObjects, TO_PAUSES } from "./pauses.js";
import { peerRestrictions } from "./restricted-peers.js";
import { sourceObjects, subnetAddresses } from "./sources.js";
import { planUpdate, type Table, withTable } from "./table.js";
import { type AllowedTransit, TRANSIT_CHAIN, transitObjects } from "./transit.js";
import { MARK_CHECKED } from "./underlay-guard.js";

const ANY_LINK = `"${PREFIX}*"`;
const VETH = `"${VETH_PREFIX}*"`;
const TUNNEL = `"${PREFIX}-*"`;

const UNDERLAY = `"${UNDERLAY_LINK}"`;

/** A container's share of the name server's main socket, which all containers need. */
const DNS_SHARE = `limit rate over 2000/second burst 200 packets udp dport set ${DNS_OVERFLOW_PORT}`;

interface Facts extends HostState {
  readonly gateway: string;
  readonly local: readonly Container[];
}

/**
 * Returns the input of `nft -f` that gives the table a state's rules in one transaction. It leaves
 * behind unreferenced chains and sets of an earlier state, which `HostNetwork` deletes.
 */
export function planFirewall(state: HostState): string {
  checkState(state);
  const table = planTable(state);
  const unknown = new Map([...table.keys()].map((id) => [id, undefined]));
  return withTable(planUpdate(unknown, table).commands);
}

/**
 * Returns the table for a state that has passed `checkState`. The shared chains look up containers, services
 * and machines in sets and maps, so neither a packet's path nor an update grows with their number. Without
 * `transit`, the host is a router.
 */
export function planTable(state: HostState, transit?: AllowedTransit): Table {
  const gateway = gatewayAddress(state.subnet);
  const facts: Facts = { ...state, gateway, local: localContainers(state) };
  const restrictions = peerRestrictions(state.peers, facts.local);
  return new Map([
    chain("refuse", ["meta l4proto tcp reject with tcp reset", "reject"]),
    ...machineSets(facts),
    ...underlaySets(facts),
    ...containerSets(facts),
    ...networkObjects(facts),
    ...serviceObjects(facts),
    ...pauseObjects(state),
    ...sourceObjects(state, facts.local),
    ...publishObjects(facts),
    ...subnetObjects(facts),
    ...transitObjects(transit),
    chain("from_container", fromContainerRules(facts)),
    ...restrictions.objects,
    chain("from_tunnel", [...FROM_TUNNEL_RULES, ...restrictions.rules, "accept"]),
    chain("to_host", toHostRules(facts)),
    ...filterChains(facts),
    ...natChains(facts),
  ]);
}

/** The underlay stands for the tunnel only for packets between addresses of the range. */
function ifUnderlay(state: HostState, rule: string): string[] {
  return usesUnderlay(state) ? [rule] : [];
}

/** The underlay may admit a peer's subnet before this table knows whether to restrict it. */
function underlaySets(state: HostState): Entry[] {
  const direct = state.peers.filter(({ underlay }) => underlay === "direct");
  const subnets = direct.map(({ subnet }) => subnet.replace("/24", ""));
  return usesUnderlay(state) ? [set("underlay_subnets", "ipv4_addr", subnets)] : [];
}

function machineSets({ backend, peers, protectedEndpoints, protectedPorts }: Facts): Entry[] {
  const listeners = protectedEndpoints.map(({ address, port }) => `${address} . ${port}`);
  const tunnels = backend === "vxlan" ? peers.map(({ endpoint }) => endpoint) : [];
  return [
    set("vxlan_peers", "ipv4_addr", tunnels),
    // Every machine has a protected endpoint.
    set("machines", "ipv4_addr", addressesOf(protectedEndpoints)),
    set("protected_endpoints", "ipv4_addr . inet_service", listeners),
    set("protected_ports", "inet_service", protectedPorts.map(String)),
  ];
}

function containerSets({ local, containers }: Facts): Entry[] {
  const addresses = addressesOf(local);
  const sources = addresses.map((address) => `"${vethName(address)}" . ${address}`);
  const hairpins = addresses.map((address) => `${address} . ${address}`);
  const limits = addresses.map((address) => [address, `jump dns_${address}`] as const);
  return [
    set("containers", "ipv4_addr", addressesOf(containers)),
    set("internal", "ipv4_addr", addressesOf(local.filter((each) => each.internal))),
    set("outside_only", "ipv4_addr", addressesOf(local.filter((each) => each.outsideOnly))),
    set("no_outbound", "ipv4_addr", addressesOf(local.filter((each) => each.noOutbound))),
    set("sources", "ifname . ipv4_addr", sources),
    set("hairpins", "ipv4_addr . ipv4_addr", hairpins),
    verdictMap("dns_limits", "ipv4_addr", limits),
    ...addresses.map((address) => chain(`dns_${address}`, [DNS_SHARE])),
  ];
}

/** Each network with a local container is a set, and each local container has a rule for each of its networks. */
function networkObjects({ local, containers }: Facts): Entry[] {
  const networks = new Map<string, { readonly id: string; readonly members: string[] }>();
  for (const name of new Set(local.flatMap((container) => container.networks))) {
    networks.set(name, { id: `net_${hashOf(name)}`, members: [] });
  }
  for (const container of containers) {
    for (const name of container.networks) networks.get(name)?.members.push(container.address);
  }
  const rule = (name: string): string => {
    const { id } = networks.get(name)!;
    return `ip saddr @${id} ip daddr @${id} accept`;
  };
  const jumps = local.map(({ address }) => [address, `jump networks_${address}`] as const);
  return [
    ...[...networks.values()].map(({ id, members }) => set(id, "ipv4_addr", members)),
    ...local.map((each) => chain(`networks_${each.address}`, each.networks.map(rule))),
    verdictMap("networks", "ipv4_addr", jumps),
  ];
}

/** Each service has a chain, because a counter that services shared would not go round each one's backends. */
function serviceObjects({ services }: Facts): Entry[] {
  const served = services.filter(({ backends }) => backends.length > 0);
  const chains = served.map(({ address, backends }) => {
    // The order in which a caller learns of the backends must cause no update.
    const choices = [...backends].sort().map((backend, i) => `${i} : ${backend}`);
    const inTurn = `numgen inc mod ${backends.length} map { ${choices.join(", ")} }`;
    return chain(`service_${address}`, [`dnat ip to ${choices.length > 1 ? inTurn : backends[0]}`]);
  });
  const jumps = served.map(({ address }) => [address, `jump service_${address}`] as const);
  return [...chains, verdictMap("services", "ipv4_addr", jumps)];
}

/** The subnets of networks are closed as the range is. macvlan hides a container from its own host. */
function subnetObjects({ subnets = [], local }: Facts): Entry[] {
  const uplinks = local.flatMap(({ address, uplinkAddresses = [] }) =>
    uplinkAddresses.map((own) => [own, address] as const),
  );
  const unserved = subnets.map(
    ({ subnet, gateway }) =>
      `ct direction original ct original ip daddr ${subnet} ct original ip daddr != ${gateway} goto refuse`,
  );
  const foreign = subnets.flatMap(({ subnet }) => [
    `ip saddr ${subnet} drop`,
    `ip daddr ${subnet} drop`,
  ]);
  const gateways = local
    .filter(({ reachesGateways }) => reachesGateways)
    .flatMap((each) =>
      subnetAddresses(each, subnets).map(({ gateway }) => `${each.address} . ${gateway}`),
    );
  return [
    set("open_gateways", "ipv4_addr . ipv4_addr", gateways),
    chain("to_subnets", unserved),
    chain("foreign_subnets", foreign),
    set("uplink_addresses", "ipv4_addr", [...new Map(uplinks).keys()]),
    addressMap("uplinks", uplinks),
  ];
}

/** A single port is looked up in a map. A range stays one rule, however long it is. */
function publishObjects({ local }: Facts): Entry[] {
  const onAll: [string, string][] = [];
  const onOne: [string, string][] = [];
  const ranges: string[] = [];
  const chains: Entry[] = [];
  for (const { address, ports = [], internal, keepsPorts } of local) {
    if ((internal && !keepsPorts) || ports.length === 0) continue;
    const jump = `jump ports_${address}`;
    const rules = ports.map((each) => publishRule(address, each));
    chains.push(chain(`ports_${address}`, rules));
    if (ports.some(({ count }) => count > 1)) ranges.push(jump);
    for (const { ip = "0.0.0.0", host, protocol } of ports.filter(({ count }) => count === 1)) {
      if (ip === "0.0.0.0") onAll.push([`${protocol} . ${host}`, jump]);
      else onOne.push([`${ip} . ${protocol} . ${host}`, jump]);
    }
  }
  return [
    ...chains,
    verdictMap("address_ports", "ipv4_addr . inet_proto . inet_service", onOne),
    verdictMap("ports", "inet_proto . inet_service", onAll),
    chain("published", [
      "ip daddr . meta l4proto . th dport vmap @address_ports",
      "meta l4proto . th dport vmap @ports",
      ...ranges,
    ]),
  ];
}

function publishRule(address: string, ports: PublishedPorts): string {
  const { ip = "0.0.0.0", host, container, count, protocol } = ports;
  const match = `${ip === "0.0.0.0" ? "" : `ip daddr ${ip} `}${protocol} dport ${host}`;
  if (count === 1) return `${match} dnat ip to ${address}:${container}`;
  const rule = `${match}-${host + count - 1} dnat ip to ${address}`;
  if (host === container) return rule;
  const pairs = Array.from({ length: count }, (_, i) => `${host + i} : ${container + i}`);
  return `${rule} : ${protocol} dport map { ${pairs.join(", ")} }`;
}

/** These chains see every packet, so each starts with the rules that accept bulk traffic. */
function filterChains(facts: Facts): Entry[] {
  const { range, subnet, gateway, backend, peers } = facts;
  const fromUnderlay = `iifname ${UNDERLAY} ip saddr ${range}`;
  const fromKnownPeer = `iifname ${UNDERLAY} ip saddr & 255.255.255.0 @underlay_subnets`;
  const tunnel = `udp dport ${TUNNEL_PORTS.vxlan}`;
  const ifVxlan = (...rules: string[]): string[] =>
    backend === "vxlan" && peers.length > 0 ? rules : [];
  return [
    baseChain("sources", "filter hook prerouting priority raw", [
      `iifname ${ANY_LINK} goto own_sources`,
      ...ifUnderlay(facts, `${fromKnownPeer} ip daddr ${subnet} ${MARK_CHECKED} accept`),
      ...ifVxlan(`${tunnel} ip saddr @vxlan_peers notrack accept`),
      `iif != "lo" ip saddr ${range} drop`,
      `iif != "lo" ip daddr ${range} drop`,
      `iif != "lo" jump foreign_subnets`,
    ]),
    chain("own_sources", [
      `iifname ${TUNNEL} ip saddr ${range} ip daddr ${subnet} ip saddr != ${subnet} accept`,
      // route_localnet, which ports published on loopback need, would expose the host's loopback.
      "iifname . ip saddr @sources ip daddr != 127.0.0.0/8 accept",
      "drop",
    ]),
    // It runs before other firewalls, so that it answers probes even if they drop them.
    baseChain("input", "filter hook input priority filter - 10", [
      ...ifVxlan(`${tunnel} ip saddr @vxlan_peers accept`),
      `iifname ${ANY_LINK} goto to_host`,
      ...ifUnderlay(facts, `${fromUnderlay} goto to_host`),
      ...ifVxlan(`${tunnel} ct direction reply accept`, `${tunnel} drop`),
    ]),
    // It runs after NAT and other firewalls, which so know only the usual port.
    baseChain("dns_shares", "filter hook input priority 200", [
      `udp dport ${DNS_PORT} ip daddr ${gateway} ip saddr vmap @dns_limits`,
    ]),
    baseChain("forward", "filter hook forward priority filter - 10", [
      "ct state established,related accept",
      `iifname != ${ANY_LINK} oifname != ${ANY_LINK} goto ${TRANSIT_CHAIN}`,
      // NAT skips an invalid packet, so it would leave with a container's address.
      "ct state invalid drop",
      `iifname ${VETH} goto from_container`,
      `iifname ${TUNNEL} goto from_tunnel`,
      ...ifUnderlay(facts, `${fromUnderlay} goto from_tunnel`),
      `oifname ${VETH} ct status dnat accept`,
      "drop",
    ]),
    baseChain("outgoing", "filter hook output priority raw", [
      ...ifVxlan(`${tunnel} ip daddr @vxlan_peers notrack accept`),
      // While the DNS server restarts, a resolver retries after silence but gives up after a refusal.
      // Bit 240 is the destination port of the datagram that the ICMP message quotes.
      ...[DNS_PORT, DNS_OVERFLOW_PORT].map(
        (port) => `ip saddr ${gateway} icmp type destination-unreachable @th,240,16 ${port} drop`,
      ),
    ]),
  ];
}

function natChains(facts: Facts): Entry[] {
  const { range, subnet, gateway } = facts;
  const toServices = "ip daddr vmap @services";
  const toPublished = "fib daddr type local goto published";
  const dns = `ip daddr ${gateway} meta l4proto { tcp, udp } th dport 53`;
  return [
    baseChain("nat_prerouting", "nat hook prerouting priority -110", [
      TO_PAUSES,
      toServices,
      `${dns} dnat ip to ${gateway}:${DNS_PORT}`,
      // A container that publishes this port must not get the dashboard's tokens.
      `ip daddr ${gateway} tcp dport ${DASHBOARD_PORT} accept`,
      ...ifUnderlay(facts, `iifname ${UNDERLAY} ip saddr ${range} accept`),
      `iifname != ${TUNNEL} ip saddr != @internal ip daddr != 127.0.0.0/8 ${toPublished}`,
    ]),
    baseChain("nat_input", "nat hook input priority 90", [
      // The name server, the store and the dashboard identify a container by its address in the range.
      `ip daddr ${gateway} tcp dport { ${DNS_PORT}, ${STORE_PORT}, ${DASHBOARD_PORT} } accept`,
      // A socket that is bound to all addresses would answer from the subnet's gateway instead.
      `ip daddr ${gateway} meta l4proto udp accept`,
      `iifname ${VETH} ip saddr vmap @host_sources`,
    ]),
    baseChain("nat_output", "nat hook output priority -110", [
      TO_PAUSES,
      toServices,
      `ip daddr ${serviceRangeOf(facts)} goto refuse`,
      "jump to_subnets",
      "dnat ip to ip daddr map @uplinks",
      toPublished,
    ]),
    baseChain("nat_postrouting", "nat hook postrouting priority 90", [
      `ip saddr ${subnet} ip daddr != ${range} oif != "lo" masquerade`,
      `ip saddr . ip daddr @hairpins snat ip to ${gateway}`,
      `oifname ${VETH} ip daddr vmap @senders`,
      `oifname ${VETH} ip saddr 127.0.0.0/8 snat ip to ${gateway}`,
      `oifname ${VETH} ct original ip daddr @uplink_addresses snat ip to ${gateway}`,
      // A host process may have bound an address that other machines do not route to this tunnel.
      `oifname ${TUNNEL} ip saddr != ${subnet} snat ip to ${gateway}`,
      ...ifUnderlay(
        facts,
        `oifname ${UNDERLAY} ip daddr ${range} ip saddr != ${subnet} snat ip to ${gateway}`,
      ),
    ]),
  ];
}

function fromContainerRules({ range, gateway }: Facts): string[] {
  // A cloud's metadata service is link-local.
  const inside = ["ct status dnat", "ip daddr 169.254.0.0/16", "ip daddr @machines"];
  return [
    "ip saddr vmap @networks",
    "ip saddr @internal goto refuse",
    ...inside.map((target) => `ip saddr @outside_only ${target} goto refuse`),
    "jump to_subnets",
    // A port that this host publishes is open to all, whichever networks its container is on.
    `ct status dnat ct original ip daddr != ${range} accept`,
    `ct status dnat ct original ip daddr ${gateway} accept`,
    `ip daddr ${range} goto refuse`,
    "ip saddr @no_outbound goto refuse",
    "ip daddr . tcp dport @protected_endpoints goto refuse",
    // After NAT, other machines would accept such a packet as this host's own tunnel traffic.
    `udp dport ${TUNNEL_PORTS.vxlan} goto refuse`,
    "accept",
  ];
}

/**
 * The sender's machine has already checked the connection. This second check covers a sender with an
 * outdated state. It admits the unknown sources of peers that are not restricted, because a new
 * container connects before all machines know it.
 */
const FROM_TUNNEL_RULES = [
  `oifname != ${VETH} drop`,
  "ip daddr vmap @networks",
  "ip saddr @containers goto refuse",
];

function toHostRules(facts: Facts): string[] {
  const { gateway } = facts;
  const link = usesUnderlay(facts) ? `!= ${VETH}` : TUNNEL;
  const tunnels = Object.values(TUNNEL_PORTS).join(", ");
  return [
    `udp dport { ${tunnels} } ct direction original goto refuse`,
    // If two hosts send at once, each takes the other's datagram for a reply. A VPN such as Tailscale
    // would then find this path, and send the tunnel through itself.
    `iifname ${link} ip saddr & 0.0.0.255 == 0.0.0.1 udp dport != ${PROBE_PORT} drop`,
    "ct state established,related accept",
    `iifname ${link} tcp dport ${PROBE_PORT} goto refuse`,
    `iifname ${link} udp dport ${PROBE_PORT} goto refuse`,
    `iifname ${link} icmp type echo-request accept`,
    `iifname ${link} drop`,
    `ip daddr ${gateway} meta l4proto { tcp, udp } th dport ${DNS_PORT} accept`,
    `ip daddr ${gateway} tcp dport ${STORE_PORT} accept`,
    "tcp dport @protected_ports goto refuse",
    "ip saddr @internal ip saddr . ip daddr != @open_gateways goto refuse",
    "ip saddr @outside_only goto refuse",
  ];
}

function addressesOf(items: readonly { readonly address: string }[]): string[] {
  return items.map(({ address }) => address);
}
