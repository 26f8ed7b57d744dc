import { allocateServiceAddress, allocateSubnet, chooseRange } from "@flotilla/network";
import { contains, overlaps, serviceRange, widenRange } from "@flotilla/network/internal";
import { isRange } from "../../../config/network-options.js";
import type { Records } from "../../../state/records.js";
import type { NetworkSettings } from "../settings.js";
import type { Tunnel } from "../tunnel-choice.js";

type Peer = Records["networkPeer"];

/** The leader's assignments. */
export interface Leases {
  readonly settings: NetworkSettings | undefined;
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
  /** The subnets of networks, which the range must avoid. */
  readonly subnets?: readonly string[];
  /** A container has an address, so the range can only widen. */
  readonly isInUse: boolean;
  readonly tunnel: Tunnel;
}

/** Returns the next assignments. Each stays while it is needed and fits the range. */
export function planLeases(current: Leases, demand: Demand): Leases {
  const peers = [...demand.peers.values()];
  const plan = nextPlan(current.settings, peers, demand);
  if (plan === undefined) return current;
  const { range } = plan;
  const pool = plan.serviceRange ?? serviceRange(range);
  const { serviceRange: _pool, vxlanChosenBy: _chooser, ...kept } = current.settings ?? {};
  const subnets = [...current.subnets].filter(
    ([, net]) => overlaps(range, net) && !overlaps(pool, net),
  );
  const services = [...current.services].filter(([, address]) => contains(pool, address));
  return {
    settings: {
      ...kept,
      range,
      ...(plan.serviceRange && { serviceRange: pool }),
      ...demand.tunnel,
    },
    subnets: assign(demand.peers.keys(), new Map(subnets), (_, taken) =>
      allocateSubnet(range, taken, pool),
    ),
    services: assign(demand.services, new Map(services), (name, taken) =>
      allocateServiceAddress(range, name, taken, pool),
    ),
  };
}

type AddressPlan = Pick<NetworkSettings, "range" | "serviceRange">;

/** A range widens in place, with all addresses kept: as `network-range` asks, or when it is full. */
function nextPlan(
  current: AddressPlan | undefined,
  peers: readonly Peer[],
  { isInUse, subnets = [] }: Demand,
): AddressPlan | undefined {
  const required = peers.find((peer) => isRange(peer.requiredRange ?? ""))?.requiredRange;
  const used = [
    ...subnets,
    ...peers.flatMap(({ routes, endpoint }) => [...routes, `${endpoint}/32`]),
  ];
  const avoided = [...used, ...peers.flatMap(({ policyRoutes = [] }) => policyRoutes)];
  const range =
    isInUse && current ? current.range : (required ?? freeRange(current?.range, used, avoided));
  if (range === undefined) return undefined;
  const plan = range === current?.range ? current : { range };
  const pool = plan.serviceRange ?? serviceRange(range);
  const room = (sizeOf(range) - sizeOf(pool)) / 256;
  const wanted = required ?? (peers.length > room ? widenRange(range, avoided) : undefined);
  if (wanted === undefined || !overlaps(wanted, range) || sizeOf(wanted) <= sizeOf(range))
    return plan;
  // The firewall would cut a machine off from the hosts in the added part.
  const isUsed = used.some((route) => overlaps(wanted, route) && !overlaps(range, route));
  return isUsed ? plan : { range: wanted, serviceRange: pool };
}

function sizeOf(network: string): number {
  return 2 ** (32 - Number(network.split("/")[1]));
}

/** Keeps the current range unless it overlaps one of `used`. A new one stays clear of `avoided`, if any can. */
function freeRange(
  current: string | undefined,
  used: readonly string[],
  avoided: readonly string[],
): string | undefined {
  if (current !== undefined && !used.some((route) => overlaps(current, route))) return current;
  // If every candidate clashes, the machines concerned report it.
  return chooseRange(avoided) ?? chooseRange(used) ?? current ?? chooseRange([]);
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
