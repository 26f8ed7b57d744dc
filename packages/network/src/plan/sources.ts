// Decides which source address the receiver of a container's connection sees. The translation happens on
// the receiver's machine, after all filters have seen the address in the cluster's range.
import { contains } from "../addresses.js";
import type { Container, HostState, Subnet } from "../state.js";
import { addressMap, chain, type Entry, hashOf, verdictMap } from "./objects.js";

/** By network: the addresses by which its containers are known there. */
type KnownAddresses = Map<string, Map<string, string>>;

/** A container's address in the subnet of one of its networks. */
interface SubnetAddress {
  readonly network: string;
  readonly address: string;
  readonly gateway: string;
}

/** Returns the maps `senders`, by receiving container, and `host_sources`, by sending container. */
export function sourceObjects(state: HostState, local: readonly Container[]): Entry[] {
  const { containers, subnets = [] } = state;
  const known = knownAddresses(containers, new Set(local.flatMap(({ networks }) => networks)));
  return [
    ...[...known].map(([network, pairs]) => addressMap(`known_${hashOf(network)}`, pairs)),
    ...chainsByContainer("senders", local, (receiver) => receiverRules(receiver, known, subnets)),
    ...chainsByContainer("host_sources", local, (sender) => hostRules(sender, subnets)),
  ];
}

function knownAddresses(
  containers: readonly Container[],
  used: ReadonlySet<string>,
): KnownAddresses {
  const known: KnownAddresses = new Map();
  for (const { address, knownAs = {} } of containers) {
    for (const [network, knownAddress] of Object.entries(knownAs)) {
      if (!used.has(network)) continue;
      known.getOrInsertComputed(network, () => new Map()).set(address, knownAddress);
    }
  }
  return known;
}

/**
 * A connection to an address of a subnet comes from that subnet. Otherwise the receiver's first network
 * that knows the sender decides, as it does for names. So it does for a sender on another machine,
 * which has already translated the destination.
 */
function receiverRules(
  receiver: Container,
  known: KnownAddresses,
  subnets: readonly Subnet[],
): string[] {
  const translate = (network: string): string =>
    `snat ip to ip saddr map @known_${hashOf(network)}`;
  const networks = receiver.networks.filter((network) => known.has(network));

  const byDestination = subnetAddresses(receiver, subnets)
    .filter(({ network }) => networks.slice(1).includes(network))
    .map(({ network, address }) => `ct original ip daddr ${address} ${translate(network)}`);
  return [...byDestination, ...networks.map(translate)];
}

function hostRules(sender: Container, subnets: readonly Subnet[]): string[] {
  const { outwardAddress } = sender;
  const byGateway = subnetAddresses(sender, subnets).map(
    ({ address, gateway }) => `ip daddr ${gateway} snat ip to ${address}`,
  );
  return outwardAddress === undefined ? byGateway : [...byGateway, `snat ip to ${outwardAddress}`];
}

/** Returns a container's addresses in the subnets that the host serves. */
export function subnetAddresses(
  { knownAs = {} }: Container,
  subnets: readonly Subnet[],
): SubnetAddress[] {
  return Object.entries(knownAs).flatMap(([network, address]) => {
    const gateway = subnets.find(({ subnet }) => contains(subnet, address))?.gateway;
    return gateway === undefined ? [] : { network, address, gateway };
  });
}

/** Returns a chain for each container that has rules, and the map from its address to that chain. */
function chainsByContainer(
  name: string,
  containers: readonly Container[],
  rulesOf: (container: Container) => string[],
): Entry[] {
  const chains: Entry[] = [];
  const jumps = new Map<string, string>();
  for (const container of containers) {
    const rules = rulesOf(container);
    if (rules.length === 0) continue;
    chains.push(chain(`${name}_${container.address}`, rules));
    jumps.set(container.address, `jump ${name}_${container.address}`);
  }
  return [...chains, verdictMap(name, "ipv4_addr", jumps)];
}
