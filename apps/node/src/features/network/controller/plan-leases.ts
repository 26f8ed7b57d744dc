import {
  allocateServiceAddress,
  allocateSubnet,
  type Backend,
  chooseRange,
  contains,
  overlaps,
  serviceRange,
} from "@flotilla/network";
import { isRange } from "../../../config/network-options.js";
import type { Records } from "../../../state/records.js";

type Peer = Records["networkPeer"];

/** The leader's assignments. */
export interface Leases {
  readonly settings: Records["networkSettings"] | undefined;
  /** By machine ID. */
  readonly subnets: ReadonlyMap<string, string>;
  /** By `NETWORK/ALIAS`. */
  readonly services: ReadonlyMap<string, string>;
}

/** The facts that the assignments follow from. */
export interface Demand {
  /** The machines that have networking on, whether up or down, by ID. The oldest comes first. */
  readonly peers: ReadonlyMap<string, Peer>;
  /** The services that units and running containers name, as `NETWORK/ALIAS`. */
  readonly services: ReadonlySet<string>;
  /** A container has an address, so the range cannot change. */
  readonly isInUse: boolean;
}

/** Returns the next assignments. Each stays while it is needed and fits the range. */
export function planLeases(current: Leases, demand: Demand): Leases {
  const peers = [...demand.peers.values()];
  const range = nextRange(current.settings?.range, peers, demand.isInUse);
  if (range === undefined) return current;
  const pool = serviceRange(range);
  const subnets = [...current.subnets].filter(
    ([, net]) => overlaps(range, net) && !overlaps(pool, net),
  );
  const services = [...current.services].filter(([, address]) => contains(pool, address));
  return {
    settings: { ...current.settings, range, backend: chooseBackend(peers) },
    subnets: assign(demand.peers.keys(), new Map(subnets), (_, taken) =>
      allocateSubnet(range, taken),
    ),
    services: assign(demand.services, new Map(services), (name, taken) =>
      allocateServiceAddress(range, name, taken),
    ),
  };
}

/** A machine that requires WireGuard overrules all others, so that no machine can turn encryption off. */
export function chooseBackend(peers: readonly Peer[]): Backend {
  const required = new Set(peers.map(({ requiredBackend }) => requiredBackend));
  if (required.has("wireguard")) return "wireguard";
  const allHaveIt = peers.every((peer) => peer.wireguardKey && !peer.wireguardUserspace);
  return allHaveIt && peers.length > 0 && !required.has("vxlan") ? "wireguard" : "vxlan";
}

function nextRange(
  current: string | undefined,
  peers: readonly Peer[],
  isInUse: boolean,
): string | undefined {
  if (current !== undefined && isInUse) return current;
  const required = peers.find((peer) => isRange(peer.requiredRange ?? ""));
  if (required !== undefined) return required.requiredRange;
  const used = peers.flatMap(({ routes, endpoint }) => [...routes, `${endpoint}/32`]);
  if (current !== undefined && !used.some((route) => overlaps(current, route))) return current;
  // If every candidate clashes, the machines concerned report it.
  return chooseRange(used) ?? current ?? chooseRange([]);
}

/** A name gets nothing if `allocate` has run out. */
function assign(
  names: Iterable<string>,
  current: ReadonlyMap<string, string>,
  allocate: (name: string, taken: ReadonlySet<string>) => string | undefined,
): Map<string, string> {
  const assigned = new Map<string, string>();
  // A value that is being released is not reused in the same step.
  const taken = new Set(current.values());
  let isExhausted = false;
  for (const name of names) {
    const value: string | undefined =
      current.get(name) ?? (isExhausted ? undefined : allocate(name, taken));
    isExhausted ||= value === undefined;
    if (value === undefined) continue;
    assigned.set(name, value);
    taken.add(value);
  }
  return assigned;
}
