import { createHash } from "node:crypto";
import type { NamedNetwork, NetworkSubnet } from "../index.js";
import type { DockerDetails } from "./details.js";
import { type DockerFields, orNull, resourceLabels } from "./fields.js";
import { settingsOf } from "./host-config.js";

/**
 * A network exists while a container names it. Scripts also look for one that they have only created, so a
 * config file with this suffix records that.
 */
export const NETWORK_RECORD_SUFFIX = ".docker-network";

/** The drivers of the networks that always exist. */
const PREDEFINED = new Map([
  ["bridge", "bridge"],
  ["host", "host"],
  ["none", "null"],
]);

/** Containers have only IPv4 addresses. */
export const NO_IPV6: DockerFields = {
  GlobalIPv6Address: "",
  GlobalIPv6PrefixLen: 0,
  IPv6Gateway: "",
};

/** The records from which networks are derived. */
export interface NetworkFacts {
  readonly containers: readonly DockerDetails[];
  readonly networks: readonly NamedNetwork[];
  /** The names of the networks that `docker network create` has made. */
  readonly created: readonly string[];
  /** The cluster's address range, which the networks without a subnet share. */
  readonly range: string | undefined;
  /** Returns the project of a network. */
  readonly ownerOf: (network: string) => string | undefined;
}

/** A network as Docker would list it. */
export interface DockerNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly isPredefined: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** Its own subnet, or else the cluster's range. */
  readonly addresses: NetworkSubnet | undefined;
  readonly hasOwnSubnet: boolean;
  /** The containers that name it, also stopped ones. */
  readonly members: readonly DockerDetails[];
}

const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * Returns a network's ID.
 *
 * @example
 * ```ts
 * networkId("shop_default").length; // 64
 * ```
 */
export function networkId(name: string): string {
  return hashOf(`network ${name}`);
}

/**
 * Returns the driver of one of a container's networks.
 *
 * @example
 * ```ts
 * networkDriver(details, "host"); // "host"
 * ```
 */
export function networkDriver(details: DockerDetails, name: string): string {
  return joinedBy(details, name)?.own?.driver ?? PREDEFINED.get(name) ?? "bridge";
}

/**
 * Returns the networks that `docker network create` has made, from the names of all config files.
 *
 * @example
 * ```ts
 * recordedNetworks(["lan.docker-network", "nginx.conf"]); // ["lan"]
 * ```
 */
export function recordedNetworks(configs: readonly string[]): string[] {
  const records = configs.filter((name) => name.endsWith(NETWORK_RECORD_SUFFIX));
  return records.map((name) => name.slice(0, -NETWORK_RECORD_SUFFIX.length));
}

/**
 * Returns the predefined, the created and the used networks, sorted by name.
 *
 * @example
 * ```ts
 * dockerNetworks(facts).map(({ name }) => name);
 * ```
 */
export function dockerNetworks(facts: NetworkFacts): DockerNetwork[] {
  const { containers, networks, created, range, ownerOf } = facts;
  const pools = new Map(networks.flatMap(({ name, pool }) => (pool ? [[name, pool]] : [])));

  const members = new Map<string, DockerDetails[]>();
  for (const container of containers) {
    for (const name of container.networks) {
      const list = members.get(name) ?? [];
      list.push(container);
      members.set(name, list);
    }
  }

  const names = new Set([...PREDEFINED.keys(), ...created, ...pools.keys(), ...members.keys()]);
  return [...names].sort().map((name) => {
    const pool = pools.get(name);
    const driver = pool?.driver ?? PREDEFINED.get(name) ?? "bridge";
    const shared = driver === "bridge" && range !== undefined ? { subnet: range } : undefined;
    return {
      id: networkId(name),
      name,
      driver,
      isPredefined: PREDEFINED.has(name),
      labels: resourceLabels("network", name, ownerOf(name)),
      addresses: pool ?? shared,
      hasOwnSubnet: pool !== undefined,
      members: members.get(name) ?? [],
    };
  });
}

/**
 * Finds a network by its name, or by the unambiguous start of its ID.
 *
 * @example
 * ```ts
 * findNetwork([], "lan"); // undefined
 * ```
 */
export function findNetwork(
  all: readonly DockerNetwork[],
  given: string,
): DockerNetwork | undefined {
  const named = all.find(({ name }) => name === given);
  // A name such as `db` must not find another network by chance.
  const byId = all.filter(({ id }) => given.length >= 4 && id.startsWith(given));
  return named ?? (byId.length === 1 ? byId[0] : undefined);
}

/**
 * Returns the result of `docker network inspect`.
 *
 * @example
 * ```ts
 * dockerNetworks(facts).map(inspectNetwork);
 * ```
 */
export function inspectNetwork(network: DockerNetwork): DockerFields {
  const { id, name, driver, labels, addresses, members } = network;
  const { subnet: Subnet, ipRange: IPRange, gateway: Gateway, parent, mode } = addresses ?? {};
  const pool = { Subnet, ...(IPRange && { IPRange }), ...(Gateway && { Gateway }) };
  const joined = members.flatMap<{ name: string; internal?: boolean }>(
    (member) => (member.attachment ?? member.section).networks,
  );
  return {
    Name: name,
    Id: id,
    Scope: "local",
    Driver: driver,
    EnableIPv4: true,
    EnableIPv6: false,
    IPAM: { Driver: "default", Options: null, Config: Subnet ? [pool] : null },
    Internal: joined.some((use) => use.name === name && use.internal),
    Attachable: false,
    Ingress: false,
    ConfigFrom: { Network: "" },
    ConfigOnly: false,
    Containers: attachedTo(network),
    Options: { ...(parent && { parent }), ...(mode && { [`${driver}_mode`]: mode }) },
    Labels: labels,
  };
}

function attachedTo({ name, members }: DockerNetwork): DockerFields {
  const running = members.filter(({ dockerState }) => dockerState === "running");
  const entries = running.map((member) => {
    const place = placeOn(member, name);
    const endpoint = {
      Name: member.name,
      EndpointID: hashOf(`${member.id} ${name}`),
      ...fixedMac(member, name),
      IPv4Address: place ? `${place.IPAddress}/${place.IPPrefixLen}` : "",
      IPv6Address: "",
    };
    return [member.id, endpoint];
  });
  return Object.fromEntries(entries);
}

function addressOf({ dockerState, attachment }: DockerDetails): string {
  return (dockerState === "running" && attachment?.address) || "";
}

function joinedBy({ attachment }: DockerDetails, network: string) {
  return attachment?.networks.find(({ name }) => name === network);
}

/** A container has one address, in its machine's /24, on all networks without a subnet of their own. */
function placeOn(details: DockerDetails, network: string) {
  const address = addressOf(details);
  if (address === "") return undefined;
  const { own } = joinedBy(details, network) ?? {};
  return {
    IPAddress: own?.address ?? address,
    Gateway: own?.gateway ?? address.replace(/\d+$/, "1"),
    IPPrefixLen: own ? Number(own.subnet.split("/")[1]) : 24,
  };
}

/** Returns a container's `Networks`. */
export function endpointsOf(
  details: DockerDetails,
): Record<string, DockerFields & { readonly IPAddress: string }> {
  const entries = details.networks.map((name) => {
    const { aliases } = joinedBy(details, name) ?? {};
    const place = placeOn(details, name);
    const attached = place && {
      EndpointID: hashOf(`${details.id} ${name}`),
      ...place,
      ...(aliases && { Aliases: aliases, DNSNames: aliases }),
    };
    const detached = { EndpointID: "", IPAddress: "", Gateway: "", IPPrefixLen: 0, MacAddress: "" };
    const settings = endpointSettings(details, name);
    return [name, { NetworkID: networkId(name), ...settings, ...(attached ?? detached) }];
  });
  return Object.fromEntries(entries);
}

/** Returns the settings of an endpoint that the container's file has. */
function endpointSettings(details: DockerDetails, network: string): DockerFields {
  const { ip, aliases } = definedBy(details, network) ?? {};
  const flags = details.section.labels[`flotilla.network.${network}`]?.split(",") ?? [];
  return {
    ...NO_IPV6,
    ...fixedMac(details, network),
    DriverOpts: null,
    IPAMConfig: ip === undefined ? null : { IPv4Address: ip },
    // A unit records only which network is preferred over the first by name.
    GwPriority: flags.includes("gateway") ? 1 : 0,
    Links: orNull(settingsOf(details, "NetworkLink")),
    Aliases: orNull(aliases),
    DNSNames: orNull(aliases),
  };
}

function definedBy({ section }: DockerDetails, network: string) {
  const unitName = network === "bridge" ? "default" : network;
  return section.networks.find(({ name }) => name === unitName);
}

/** No record has a MAC address that the machine has chosen. */
function fixedMac(details: DockerDetails, network: string): DockerFields {
  const { mac } = definedBy(details, network) ?? {};
  return mac === undefined ? {} : { MacAddress: mac };
}
