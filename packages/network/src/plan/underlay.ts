// Turns the underlay of one host into the input of wg, ip and nft.

import { isIP } from "node:net";
import { parseAddress, parseCidr } from "../addresses.js";
import { NetworkError } from "../errors.js";
import { PREFIX, UNDERLAY_LINK, UNDERLAY_MTU, UNDERLAY_PORT, VETH_PREFIX } from "../names.js";
import { checkPort } from "../state.js";
import { hasExposedPeer, MARK_CHECKED, underlayGuardRules } from "./underlay-guard.js";
import { isDistantRole, type UnderlayState } from "./underlay-topology.js";

/** The name of the underlay's nftables table (family `inet`). */
export const UNDERLAY_TABLE: string = `${PREFIX}-underlay`;
/** Marks the underlay's routes. */
export const UNDERLAY_PROTOCOL = 211;
/** The routing table in which a distant machine has its routes to managers and workers. */
export const ROUTING_TABLE = 51_874;

/** Marks the encrypted packets. Tailscale, Kubernetes and wg-quick use other bits. */
const MARK = "0x2000000";
/** The priority of the first routing rule. Those of Tailscale and wg-quick come later. */
const FIRST_PRIORITY = 5_180;

/** The parts of a host's underlay that a plan removes if they are stale. */
export interface ObservedUnderlay {
  /** The addresses of the underlay's link. */
  readonly addresses: readonly string[];
  /** The addresses of all other links. */
  readonly otherAddresses: readonly string[];
  readonly routes: readonly { readonly address: string; readonly table: string }[];
  /** The rules that select {@link ROUTING_TABLE}. `from` is as ip prints it. */
  readonly rules: readonly { readonly priority: number; readonly from: string }[];
}

/** Throws `invalid-argument` unless every value that goes into a command has its expected form. */
export function checkUnderlay(state: UnderlayState): void {
  const { address, ports, openPorts, containerRange, peers } = state;
  [...ports, ...openPorts].forEach(checkPort);
  if (state.subnet !== undefined) parseCidr(state.subnet);
  parseAddress(address);
  if (containerRange !== undefined) parseCidr(containerRange);
  for (const { address: peer, subnet, publicKey, endpoint = "::" } of peers) {
    parseAddress(peer);
    if (subnet !== undefined) parseCidr(subnet);
    const isEndpoint = isIP(endpoint) !== 0 && !endpoint.includes("%");
    if (isEndpoint && /^[A-Za-z0-9+/]{43}=$/.test(publicKey)) continue;
    throw new NetworkError("invalid-argument", `the peer ${peer} has an invalid key or endpoint`);
  }
}

/** The input of `wg syncconf`, given the result of `chooseRelays`. It contains the private key. */
export function planUnderlayPeers(
  { peers }: UnderlayState,
  relays: ReadonlyMap<string, string>,
  privateKey: string,
): string[] {
  const sections = peers.flatMap(({ id, publicKey, endpoint }) => {
    const allowed = peers
      .filter((each) => (relays.get(each.id) ?? each.id) === id)
      .flatMap(({ address, subnet }) => [`${address}/32`, ...(subnet ? [subnet] : [])]);
    const host = endpoint?.includes(":") ? `[${endpoint}]` : endpoint;
    return [
      "[Peer]",
      `PublicKey = ${publicKey}`,
      // A peer without addresses still gets handshakes, which show when its direct path works.
      ...allowed.map((network) => `AllowedIPs = ${network}`),
      // It keeps the NAT's mapping, and announces a new address, also while no daemon runs.
      ...(host ? [`Endpoint = ${host}:${UNDERLAY_PORT}`, "PersistentKeepalive = 10"] : []),
    ];
  });
  const own = [`PrivateKey = ${privateKey}`, `ListenPort = ${UNDERLAY_PORT}`, `FwMark = ${MARK}`];
  return ["[Interface]", ...own, ...sections];
}

/** Returns the lines of `ip -batch` for the link's address, routes and rules. They interrupt no traffic. */
export function planUnderlayRoutes(state: UnderlayState, observed: ObservedUnderlay): string[] {
  const { address, claimsAddress, peers } = state;
  const link = `dev ${UNDERLAY_LINK}`;
  const addresses = claimsAddress && !observed.otherAddresses.includes(address) ? [address] : [];
  const routes = peers.map((peer) => ({
    address: peer.address,
    table: isDistantRole(peer.role) ? "main" : String(ROUTING_TABLE),
  }));
  const staleRoutes = observed.routes.filter(
    (old) => !routes.some((each) => each.address === old.address && each.table === old.table),
  );
  const rules = routingRules(state);
  const isSame = (a: ObservedUnderlay["rules"][number]) => (b: typeof a) =>
    a.priority === b.priority && a.from === b.from;
  return [
    `link set ${UNDERLAY_LINK} mtu ${UNDERLAY_MTU} up`,
    ...staleRoutes.map((old) => `route delete ${old.address} ${link} table ${old.table}`),
    ...addresses.map((own) => `address replace ${own}/32 ${link}`),
    ...observed.addresses
      .filter((old) => !addresses.includes(old))
      .map((old) => `address flush ${link} to ${old}/32`),
    ...routes.map(
      (to) =>
        `route replace ${to.address} ${link} src ${address} proto ${UNDERLAY_PROTOCOL} table ${to.table}`,
    ),
    ...observed.rules
      .filter((old) => !rules.some(isSame(old)))
      .map(({ priority }) => `rule delete priority ${priority} table ${ROUTING_TABLE}`),
    ...rules
      .filter((rule) => !observed.rules.some(isSame(rule)))
      .map(
        ({ priority, from, selector }) =>
          `rule add priority ${priority} from ${from} ${selector} table ${ROUTING_TABLE}`,
      ),
  ];
}

/**
 * A manager's address may also be where the encrypted packets go, and where they come from. So the rules
 * select by source. They then match neither those packets, nor a strict check of their reverse path, nor
 * the connections that the host has under its other addresses.
 */
function routingRules({
  role,
  address,
  containerRange,
}: UnderlayState): { priority: number; from: string; selector: string }[] {
  if (!isDistantRole(role)) return [];
  const rules = [
    { from: address, selector: "" },
    // A socket that has no address yet.
    { from: "0.0.0.0", selector: `fwmark 0/${MARK} iif lo` },
    { from: "all", selector: `iif ${UNDERLAY_LINK}` },
    ...(containerRange === undefined ? [] : [{ from: containerRange, selector: "" }]),
  ];
  return rules.map((rule, index) => ({ ...rule, priority: FIRST_PRIORITY + index }));
}

/** Returns the input of `nft -f` that keeps the peers from the host's other addresses and networks. */
export function planUnderlayTable(state: UnderlayState): string[] {
  const { address, isRelay, containerRange } = state;
  const from = `iifname "${UNDERLAY_LINK}"`;
  const to = `oifname "${UNDERLAY_LINK}"`;
  const ofContainers = (side: string): string[] =>
    containerRange === undefined ? [] : [`${side} ip daddr ${containerRange} accept`];
  const chain = (name: string, type: string, rules: readonly string[]): string[] => [
    `chain ${name} {`,
    `type ${type};`,
    ...rules,
    "}",
  ];
  return [
    `add table inet ${UNDERLAY_TABLE}`,
    `delete table inet ${UNDERLAY_TABLE}`,
    `table inet ${UNDERLAY_TABLE} {`,
    // It runs before other programs, such as wg-quick, replace a packet's mark.
    ...chain("guard", "filter hook prerouting priority mangle - 10", underlayGuardRules(state)),
    ...chain("input", "filter hook input priority filter - 20", [
      `${from} ip daddr ${address} accept`,
      ...ofContainers(from),
      `${from} drop`,
    ]),
    ...chain("forward", "filter hook forward priority filter - 20", [
      `${from} oifname "${VETH_PREFIX}*" accept`,
      ...(isRelay ? [`${from} ${to} accept`] : []),
      `${from} ct direction reply accept`,
      // A port that another container engine publishes.
      `${from} ct status dnat ct original ip daddr ${address} accept`,
      `${from} drop`,
    ]),
    // A peer accepts only this address, which masquerading may not choose.
    ...chain("sources", "nat hook postrouting priority 80", [
      ...ofContainers(to),
      `${to} iifname != "${UNDERLAY_LINK}" ip saddr != ${address} snat ip to ${address}`,
    ]),
    // See `planGates`.
    ...(hasExposedPeer(state)
      ? chain("checked", "filter hook postrouting priority 500", [`${to} ${MARK_CHECKED}`])
      : []),
    "}",
  ];
}
