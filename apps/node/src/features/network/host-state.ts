import { isIPv4 } from "node:net";
import type { Container, HostState, Pause, Peer, Subnet } from "@flotilla/network";
import { contains, overlaps, serviceRange } from "@flotilla/network/internal";
import { containerPathBetween } from "../../state/membership/distant.js";
import { isTrial } from "../../state/membership/trial.js";
import type { Records } from "../../state/records.js";
import { type Attachment, liveAttachments, type NetworkView } from "./attachments.js";
import { controlEndpoints, type Endpoint } from "./control-endpoints.js";
import { recordsByNetwork } from "./network-records.js";
import { PLAN_AGAIN, type PlanPart } from "./plan-cache.js";
import type { RoutedPort } from "./routed-ports.js";
import { type NetworkServices, planServices } from "./services.js";
import { networkSettings } from "./settings.js";
import { outwardPlaceOf } from "./subnets/endpoints.js";
import { hostSubnets, isFree } from "./subnets/host-subnets.js";

/** This machine's own knowledge, which is newer than its records in the view. */
export interface LocalFacts {
  readonly machineId: string;
  readonly peer: Records["networkPeer"];
  readonly attachments: readonly Attachment[];
  /** The subnets of all networks, also of those without running containers. */
  readonly knownSubnets?: readonly string[];
  /** Machines that do not answer through the tunnel. */
  readonly unreachable: ReadonlySet<string>;
  /** The `network-mtu` option, unless it is `auto`. */
  readonly mtu?: number | undefined;
  /** The MTUs of the paths that drop large packets, by the peer's subnet. */
  readonly pathMtus?: ReadonlyMap<string, number>;
  /** The listeners of an external store. */
  readonly storeEndpoints: readonly Endpoint[];
  /** The ports of this machine's units that distant machines may reach. */
  readonly routedPorts?: readonly RoutedPort[];
  /** Returns the pauses, given the containers of all live machines. */
  readonly pausesOf?: (attachments: readonly Attachment[]) => readonly Pause[];
}

/** The facts that all containers of a host's state share. */
interface ContainerFacts {
  readonly local: LocalFacts;
  readonly inTrial: boolean;
  /** By the name of the network. */
  readonly networks: ReadonlyMap<string, NetworkServices>;
  /** The subnets that the host serves. */
  readonly subnets: readonly Subnet[];
}

/**
 * Returns the desired network of this machine, or undefined until it has a subnet. Each network's services
 * are a part of the plan, and so are the listeners of the machines.
 */
export function hostStateOf(
  view: NetworkView,
  local: LocalFacts,
  planPart: PlanPart = PLAN_AGAIN,
): HostState | undefined {
  const { machineId, peer: own, unreachable } = local;
  const settings = networkSettings(view);
  const subnet = view.records.subnet.get(machineId)?.value.subnet;
  if (settings === undefined || subnet === undefined || !overlaps(settings.range, subnet)) {
    return undefined;
  }
  const { range, backend } = settings;
  const pool = settings.serviceRange ?? serviceRange(range);
  const attachments = [
    ...local.attachments.filter(({ address }) => contains(subnet, address)),
    ...liveAttachments(view).filter(({ machine }) => machine !== machineId),
  ];

  const networks = new Map<string, NetworkServices>();
  for (const [name, network] of recordsByNetwork(view, attachments)) {
    const silent = network.members
      .map(({ machine }) => machine)
      .filter((id) => unreachable.has(id));
    const facts = { network, pool, unreachable: new Set(silent) };
    networks.set(name, planPart(`network ${name}`, planServices, facts));
  }
  const pooled = hostSubnets(attachments, range, own, unreachable);
  const shared = { local, inTrial: isTrial(view), networks, subnets: pooled.subnets };
  const containers = attachments.map((attachment) => containerOf(attachment, shared));
  const services = [...networks.values()].flatMap((network) => network.services);

  const listeners = planPart("listeners", controlEndpoints, {
    peers: [...view.records.networkPeer.values()],
    members: [...view.records.member.values()],
    machines: [...view.machines.values()],
  });
  const protectedEndpoints = [...listeners, ...local.storeEndpoints];
  // A machine behind the default gateway has no route of its own, and may have joined later.
  const hasMachine = (known: string): boolean =>
    protectedEndpoints.some(({ address }) => isIPv4(address) && contains(known, address));
  const reservedSubnets = (local.knownSubnets ?? []).filter(
    (known) => isFree(known, range, own) && !hasMachine(known),
  );

  const pauses = local.pausesOf?.(attachments) ?? [];
  const hasTunnel = backend !== "wireguard" || own.wireguardKey !== undefined;
  return {
    range,
    serviceRange: pool,
    subnet,
    endpoint: own.endpoint,
    backend,
    mtu: local.mtu,
    peers: hasTunnel ? peersOf(view, range, local) : [],
    containers,
    services: [...services, ...pooled.services],
    ...(pauses.length > 0 && { pauses }),
    ...(pooled.subnets.length > 0 && { subnets: pooled.subnets }),
    ...(reservedSubnets.length > 0 && { reservedSubnets }),
    protectedPorts: own.controlPorts,
    protectedEndpoints,
  };
}

function peersOf(view: NetworkView, range: string, local: LocalFacts): Peer[] {
  const { machineId } = local;
  const peers: Peer[] = [];
  for (const [id, { value }] of view.records.networkPeer) {
    const leased = view.records.subnet.get(id)?.value.subnet;
    if (id === machineId || leased === undefined || !overlaps(range, leased)) continue;
    const { endpoint, wireguardKey } = value;
    const underlay = containerPathBetween(view, machineId, id);
    const mtu = local.pathMtus?.get(leased);
    const peer = { subnet: leased, endpoint, wireguardKey, mtu, ...(underlay && { underlay }) };
    // A distant machine must not direct the tunnel's packets to another host.
    const member = view.records.member.get(id)?.value;
    peers.push(member?.distant ? { ...peer, endpoint: member.ip, restricted: true } : peer);
  }
  return peers;
}

function containerOf(attachment: Attachment, facts: ContainerFacts): Container {
  const { local, inTrial, subnets } = facts;
  const isLocal = attachment.machine === local.machineId;
  // In a trial restore, applications have the secrets of the original. A build has no network of a unit.
  const hasNoEgress = isInternal(attachment) || (inTrial && attachment.networks.length > 0);
  return {
    address: attachment.address,
    networks: sharedNetworks(attachment),
    internal: hasNoEgress,
    outsideOnly: attachment.outsideOnly,
    ports: isLocal ? attachment.ports : undefined,
    unreachable: local.unreachable.has(attachment.machine),
    // A trial restore must not use the host's services. A copy of a project has no subnets.
    ...(isInternal(attachment) && !inTrial && { reachesGateways: true }),
    // An internal container was given ports only if it is to keep them.
    ...(hasNoEgress && attachment.ports.length > 0 && { keepsPorts: true }),
    ...uplinksOf(attachment),
    ...(isLocal && outwardOf(attachment, subnets)),
    ...(isLocal && routedPortsOf(attachment, local)),
    ...knownAsOf(attachment, facts),
  };
}

/** An address in a network's own subnet comes before a service address. */
function knownAsOf(attachment: Attachment, facts: ContainerFacts): Pick<Container, "knownAs"> {
  const pairs: [network: string, address: string][] = [];
  for (const { name, own } of attachment.networks) {
    const isServed = own !== undefined && facts.subnets.some(({ subnet }) => subnet === own.subnet);
    const known = isServed
      ? own.address
      : facts.networks.get(name)?.knownAs.get(attachment.address);
    if (known !== undefined) pairs.push([name, known]);
  }
  return pairs.length > 0 ? { knownAs: Object.fromEntries(pairs) } : {};
}

function routedPortsOf({ unit }: Attachment, local: LocalFacts): Pick<Container, "routedPorts"> {
  const own = local.routedPorts?.filter(({ attachment }) => attachment === unit) ?? [];
  return own.length > 0 ? { routedPorts: own.map(({ port }) => port) } : {};
}

function sharedNetworks({ networks, isolatedOn = [] }: Attachment): string[] {
  return networks.map(({ name }) => name).filter((name) => !isolatedOn.includes(name));
}

/** The host can answer an address only in a subnet that it serves. */
function outwardOf(
  attachment: Attachment,
  served: readonly Subnet[],
): Pick<Container, "noOutbound" | "outwardAddress"> {
  const place = outwardPlaceOf(attachment);
  const isServed = place !== undefined && served.some(({ subnet }) => subnet === place.subnet);
  return {
    ...(attachment.noOutbound && { noOutbound: true }),
    ...(isServed && { outwardAddress: place.address }),
  };
}

function uplinksOf({ networks }: Attachment): Pick<Container, "uplinkAddresses"> {
  const uplinkAddresses = networks.flatMap(({ own }) => (own?.driver ? own.address : []));
  return uplinkAddresses.length > 0 ? { uplinkAddresses } : {};
}

/** A container has a way out if any of its networks has one. */
export function isInternal({ networks }: Pick<Attachment, "networks">): boolean {
  return networks.length > 0 && networks.every(({ internal }) => internal);
}
