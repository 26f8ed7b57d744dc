// The underlay connects the machines that NAT separates. This file decides who its peers are.
import { contains, formatAddress, overlaps, parseCidr } from "../addresses.js";

/**
 * A machine's place. Managers and workers reach each other directly. The other two are *distant*: every
 * machine reaches an `exposed` one, and none need reach one that is `behind-nat`.
 */
export type UnderlayRole = "manager" | "worker" | "exposed" | "behind-nat";

/** A machine of a cluster that has an underlay. */
export interface UnderlayMachine {
  readonly id: string;
  readonly name: string;
  readonly role: UnderlayRole;
  /** Its address in the cluster. */
  readonly address: string;
  readonly publicKey: string;
  /** The public address of an exposed machine, or the address behind NAT of such a machine. */
  readonly endpoint?: string | undefined;
  /** Behind NAT: where it reaches managers and workers, by ID, if not at their `address`. */
  readonly clusterEndpoints?: Readonly<Record<string, string>> | undefined;
  /** The subnet of its containers. */
  readonly subnet?: string | undefined;
  /** Its proxy may lack the protection of a route. */
  readonly hasStaleRoutes?: boolean | undefined;
}

/** Another machine that this one reaches through the underlay. */
export interface UnderlayPeer {
  readonly id: string;
  readonly name: string;
  readonly role: UnderlayRole;
  readonly address: string;
  readonly publicKey: string;
  /** The IP address to which this machine connects. Without it, it waits for the peer. */
  readonly endpoint?: string | undefined;
  /** The subnet of its containers, if their packets need no other tunnel. */
  readonly subnet?: string | undefined;
  /** The IDs of the peers that can forward to it, in the order that both ends prefer. */
  readonly relays: readonly string[];
  /** Its proxy may lack the protection of a route, so its host reaches only the cluster's own ports. */
  readonly hasStaleRoutes?: boolean | undefined;
}

/** The desired underlay of one host. */
export interface UnderlayState {
  readonly role: UnderlayRole;
  readonly address: string;
  /** The link gets the address, unless another has it. */
  readonly claimsAddress: boolean;
  /** The TCP ports of its API and store, which other firewalls must admit on the link. */
  readonly ports: readonly number[];
  /** The only TCP ports of this host that an exposed machine may reach. */
  readonly openPorts: readonly number[];
  /** The subnet of its own containers. */
  readonly subnet?: string | undefined;
  /** The host forwards packets between its peers. */
  readonly isRelay: boolean;
  readonly containerRange?: string | undefined;
  readonly peers: readonly UnderlayPeer[];
}

/** The networks from which distant machines get their addresses. Docker's pools come late. */
const CANDIDATE_RANGES = [
  "10.213.77.0/24",
  "10.174.77.0/24",
  "172.31.254.0/24",
  "192.168.213.0/24",
  "198.19.254.0/24",
];

/** Returns an address that is not taken, from the first built-in range that overlaps no used network. */
export function allocateUnderlayAddress(
  used: readonly string[],
  taken: readonly string[],
): string | undefined {
  // Each machine has a route to each address that is taken.
  const foreign = used.filter((network) => !taken.some((address) => network === `${address}/32`));
  for (const range of CANDIDATE_RANGES) {
    if (foreign.some((network) => overlaps(range, network))) continue;
    const { first, size } = parseCidr(range);
    for (let offset = 1; offset < size - 1; offset++) {
      const address = formatAddress(first + offset);
      if (!taken.includes(address)) return address;
    }
  }
  return undefined;
}

/** Tells whether a machine has its address from the underlay. */
export function isDistantRole(role: UnderlayRole): boolean {
  return role === "exposed" || role === "behind-nat";
}

/** Returns the roles of the machines that may forward between two others, in order of preference. */
function relayRoles(a: UnderlayRole, b: UnderlayRole): UnderlayRole[] {
  if (a === "exposed" || b === "exposed") return [];
  return a === b ? ["manager", "exposed"] : ["exposed"];
}

/**
 * Returns how the containers of two machines use the underlay, or undefined if they do not. A relay
 * could read their packets, so a pair that may need one keeps its own tunnel, `nested` in the underlay.
 */
export function containerPath(
  a: UnderlayRole,
  b: UnderlayRole,
  hasExposed: boolean,
): "direct" | "nested" | undefined {
  if (!isDistantRole(a) && !isDistantRole(b)) return undefined;
  return relayRoles(a, b).some((role) => role === "manager" || hasExposed) ? "nested" : "direct";
}

/** Returns the underlay of the machine `own`, given all others. Their order decides among equal relays.
 * Only that machine knows its `ports` and `openPorts`. */
export function planUnderlay(
  own: UnderlayMachine,
  others: readonly UnderlayMachine[],
  containerRange?: string,
): UnderlayState {
  const all = [own, ...others];
  const count = (role: UnderlayRole): number => all.filter((each) => each.role === role).length;
  const hasExposed = count("exposed") > 0;
  const peers = others.flatMap((other): UnderlayPeer[] => {
    const path = containerPath(own.role, other.role, hasExposed);
    if (path === undefined) return [];
    const { id, name, role, address, publicKey, hasStaleRoutes } = other;
    const relays = relayRoles(own.role, role).flatMap((wanted) =>
      others.filter((each) => each.role === wanted).map((each) => each.id),
    );
    const subnet = path === "direct" ? other.subnet : undefined;
    const endpoint = dialed(own, other);
    return [{ id, name, role, address, publicKey, endpoint, subnet, relays, hasStaleRoutes }];
  });
  const isRelay =
    (own.role === "exposed" && count("behind-nat") > 0) ||
    (own.role === "manager" && count("behind-nat") > 1);
  const { role, address } = own;
  return {
    role,
    address,
    claimsAddress: isDistantRole(role),
    ports: [],
    openPorts: [],
    subnet: own.subnet,
    isRelay,
    containerRange,
    peers,
  };
}

/** Returns the address at which one machine tries to reach another. */
function dialed(own: UnderlayMachine, other: UnderlayMachine): string | undefined {
  if (other.role === "exposed") return other.endpoint;
  if (own.role !== "behind-nat") return undefined;
  if (other.role !== "behind-nat") return own.clusterEndpoints?.[other.id] ?? other.address;

  // The two may share a home. If they do not, the handshake fails, and a relay stays in use.
  const [here, there] = [own.endpoint, other.endpoint];
  if (here === undefined || there === undefined || here === there) return undefined;
  return contains(`${here}/16`, there) ? there : undefined;
}

/**
 * Returns the relay of each peer that needs one, by ID. `answering` has the peers whose packets arrive
 * directly. WireGuard accepts an address from one peer only, so both ends follow this rule.
 */
export function chooseRelays(
  { peers }: UnderlayState,
  answering: ReadonlySet<string>,
): Map<string, string> {
  const chosen = new Map<string, string>();
  for (const { id, relays } of peers) {
    const relay = relays.find((each) => answering.has(each));
    if (relay !== undefined && !answering.has(id)) chosen.set(id, relay);
  }
  return chosen;
}
