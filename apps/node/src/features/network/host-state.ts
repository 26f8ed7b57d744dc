import { isIPv4 } from "node:net";
import type { Container, HostState, Pause, Peer, Subnet } from "@flotilla/network";
import { contains, overlaps, serviceRange } from "@flotilla/network/internal";
import { containerPathBetween } from "../../state/membership/distant.js";
import { isTrial } from "../../state/membership/trial.js";
import type { Records } from "../../state/records.js";
import { type Attachment, liveAttachments, type NetworkView } from "./attachments.js";
import type { RoutedPort } from "./routed-ports.js";
import { networkSettings } from "./settings.js";
import { soleContainers } from "./sole-containers.js";
import { outwardPlaceOf } from "./subnets/endpoints.js";
import { hostSubnets, isFree } from "./subnets/host-subnets.js";
import { unitAddresses, unitAddressKey } from "./unit-addresses.js";

type Endpoint = HostState["protectedEndpoints"][number];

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

/** Returns the desired network of this machine, or undefined until it has a subnet. */
export function hostStateOf(view: NetworkView, local: LocalFacts): HostState | undefined {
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
  const knownAs = new Map<string, Record<string, string>>();
  for (const attachment of attachments) {
    const lasting = Object.entries(unitAddresses(view, attachment));
    const usable = lasting.filter(([, address]) => contains(pool, address));
    if (usable.length > 0) knownAs.set(attachment.address, Object.fromEntries(usable));
  }
  for (const { address, network, service } of soleContainers(attachments)) {
    const known = view.records.serviceAddress.get(service)?.value.address;
    if (known === undefined || !contains(pool, known)) continue;
    knownAs.set(address, { ...knownAs.get(address), [network]: known });
  }
  const pooled = hostSubnets(attachments, range, own, unreachable);
  for (const { address, networks } of attachments) {
    for (const { name, own: place } of networks) {
      if (!pooled.subnets.some(({ subnet }) => subnet === place?.subnet)) continue;
      knownAs.set(address, { ...knownAs.get(address), [name]: place!.address });
    }
  }
  // In a trial restore, applications have the secrets of the original. A build has no network of a unit.
  const hasNoEgress = (attachment: Attachment): boolean =>
    isInternal(attachment) || (isTrial(view) && attachment.networks.length > 0);
  const containers = attachments.map(
    (attachment): Container => ({
      address: attachment.address,
      networks: sharedNetworks(attachment),
      internal: hasNoEgress(attachment),
      // A trial restore must not use the host's services. A copy of a project has no subnets.
      ...(isInternal(attachment) && !isTrial(view) && { reachesGateways: true }),
      outsideOnly: attachment.outsideOnly,
      // An internal container was given ports only if it is to keep them.
      ...(hasNoEgress(attachment) && attachment.ports.length > 0 && { keepsPorts: true }),
      ports: attachment.machine === machineId ? attachment.ports : undefined,
      unreachable: unreachable.has(attachment.machine),
      ...uplinksOf(attachment),
      ...(attachment.machine === machineId && outwardOf(attachment, pooled.subnets)),
      ...(attachment.machine === machineId && routedPortsOf(attachment, local)),
      ...(knownAs.has(attachment.address) && { knownAs: knownAs.get(attachment.address) }),
    }),
  );
  const services = [...servicesOf(view, attachments, unreachable).values()]
    .filter(({ address }) => contains(pool, address))
    .map(({ address, backends }) => ({ address, backends: backends.map((each) => each.address) }));
  const protectedEndpoints = [...controlEndpoints(view), ...local.storeEndpoints];
  // A machine behind the default gateway has no route of its own, and may have joined later.
  const hasMachine = (known: string): boolean =>
    protectedEndpoints.some(({ address }) => isIPv4(address) && contains(known, address));
  const reservedSubnets = (local.knownSubnets ?? []).filter(
    (known) => isFree(known, range, own) && !hasMachine(known),
  );
  const pauses = local.pausesOf?.(attachments) ?? [];
  return {
    range,
    serviceRange: pool,
    subnet,
    endpoint: own.endpoint,
    backend,
    mtu: local.mtu,
    peers: backend === "wireguard" && own.wireguardKey === undefined ? [] : peers,
    containers,
    services: [...services, ...pooled.services],
    ...(pauses.length > 0 && { pauses }),
    ...(pooled.subnets.length > 0 && { subnets: pooled.subnets }),
    ...(reservedSubnets.length > 0 && { reservedSubnets }),
    protectedPorts: own.controlPorts,
    protectedEndpoints,
  };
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

/** Returns the keys of the service addresses that lead to a container, if they exist. */
export function serviceKeysOf(member: {
  readonly unit: string;
  readonly networks: readonly { readonly name: string; readonly aliases: readonly string[] }[];
}): string[] {
  return member.networks.flatMap(({ name, aliases }) => [
    ...aliases.map((alias) => `${name}/${alias}`),
    unitAddressKey(name, member.unit),
  ]);
}

/** Returns each service's address and the instances that get its new connections, by `NETWORK/ALIAS`. */
export function servicesOf(
  view: NetworkView,
  attachments: readonly Attachment[],
  unreachable: ReadonlySet<string>,
): Map<string, { readonly address: string; readonly backends: readonly Attachment[] }> {
  const instances = new Map<string, Attachment[]>();
  for (const attachment of attachments) {
    for (const key of serviceKeysOf(attachment)) {
      if (!instances.get(key)?.push(attachment)) instances.set(key, [attachment]);
    }
  }
  return new Map(
    [...view.records.serviceAddress].map(([key, { value }]) => {
      const all = instances.get(key) ?? [];
      const reachable = preferring(all, ({ machine }) => !unreachable.has(machine));
      // Members of a clustered application must reach each other before any is healthy.
      const backends = preferring(reachable, ({ healthy }) => healthy);
      return [key, { address: value.address, backends }];
    }),
  );
}

function preferring<T>(all: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  const preferred = all.filter(isPreferred);
  return preferred.length > 0 ? preferred : all;
}

/** Returns the API and store listeners of all machines, including those with networking off. */
function controlEndpoints({ records, machines }: NetworkView): Endpoint[] {
  const ofPeers = [...records.networkPeer.values()].flatMap(({ value }) =>
    [value.endpoint, ...value.addresses].flatMap((address) =>
      value.controlPorts.map((port) => ({ address, port })),
    ),
  );
  const members = [...records.member.values()].filter(({ value }) => !value.removed);
  return [
    ...ofPeers,
    ...members.flatMap(({ value }) =>
      listeners(value.ip, value.api, value.clientUrl, value.peerUrl),
    ),
    ...[...machines.values()].flatMap(({ value }) => listeners(value.ip, value.api)),
  ];
}

function listeners(ip: string, ...urls: string[]): Endpoint[] {
  return urls.flatMap((url) => {
    const [, host = "", port] = /^\w+:\/\/(.*):(\d+)$/.exec(url) ?? [];
    if (!(Number(port) >= 1 && Number(port) <= 65_535)) return [];
    return [ip, host].filter(isIPv4).map((address) => ({ address, port: Number(port) }));
  });
}
