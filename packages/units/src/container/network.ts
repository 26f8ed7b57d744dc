import { isIpv4 } from "../keys/address-types.js";
import { defined } from "../model/defined.js";
import type { ContainerSettings, PortMapping, PortRange } from "../quadlet/types.js";
import type { UnitFile } from "../syntax/tree.js";
import type { UnitName } from "../types.js";
import { parseBoolean } from "../values/scalars.js";
import {
  checkPool,
  checkPoolAddress,
  type NetworkOptions,
  POOL_OPTIONS,
  readPool,
  splitOptions,
} from "./pool.js";
import type { Refusal } from "./support.js";
import type { ContainerLink, ContainerNetwork, ContainerSection } from "./types.js";

/** The network of a container that has no Network=. */
export const DEFAULT_NETWORK = "default";

/**
 * With this label set to `yes`, the ports of a container or pod that name no address are open over IPv6
 * too.
 */
export const IPV6_PORTS_LABEL = "flotilla.ipv6-ports";

/** The most ports that one PublishPort= can publish. */
const PORT_RANGE_MAX = 16_384;

/** A specifier remains in the value if the unit is loaded without a machine. */
const NETWORK_NAME = /^[\w%][\w.%-]{0,127}$/;
const DNS_NAME = /^(?=.{1,253}$)[\w%][\w%-]{0,62}(?:\.[\w%-]{1,63})*$/;

/** An even first byte makes it a unicast address. */
const MAC_ADDRESS = /^(?!(?:00:){5}00)[\da-f][02468ace](?::[\da-f]{2}){5}$/i;

/** Podman's modes other than `host`, `none` and `bridge`. */
const OTHER_MODES = /^(?:container|ns|slirp4netns|pasta|private)(?::|$)/;

/** The keys of [Container] that Quadlet does not have. */
export interface NetworkExtensions {
  readonly NetworkLink?: readonly string[];
}

/** Whether a value of Network= is `host` or `none`, rather than the name of a network. */
export function isNetworkMode(value: string): value is "host" | "none" {
  return value === "host" || value === "none";
}

function splitNetwork(value: string): { name: string; options: NetworkOptions } {
  const [given = "", rest] = value.split(/:(.*)/s);
  const options = splitOptions(rest);
  return { name: networkNameOf(given), options };
}

/**
 * Returns the network that a name in Network= stands for.
 *
 * @example
 * ```ts
 * networkNameOf("shop.network"); // "shop"
 * ```
 */
export function networkNameOf(given: string): string {
  return given === "bridge" ? DEFAULT_NETWORK : given.replace(/\.network$/, "");
}

/** Checks one value of Network=. */
export function checkNetworkValue(value: string): Refusal | undefined {
  if (isNetworkMode(value)) return undefined;
  if (/^container:|^[^:]*\.container$/.test(value)) {
    return ["this mode is not supported", "Put both containers in a pod, with Pod=."];
  }
  if (OTHER_MODES.test(value)) {
    return ["this mode is not supported", "Use the name of a network, host or none."];
  }
  const { name, options } = splitNetwork(value);
  if (isNetworkMode(name)) return [`${name} is not a named network`, `Write Network=${name}.`];
  if (!NETWORK_NAME.test(name)) {
    const hint = "Use at most 128 letters, digits, dots, dashes and underscores.";
    return ["this is not a network name", hint];
  }
  const refusal = options.map(checkOption).find((one) => one !== undefined);
  return refusal ?? checkPool(options) ?? checkAddresses(options);
}

function checkAddresses(options: NetworkOptions): Refusal | undefined {
  const [{ ip, mac }, pool] = [Object.fromEntries(options), readPool(options)];
  if (mac !== undefined && pool?.driver === "ipvlan") {
    return ["an ipvlan interface has its parent's MAC address", "Remove it, or use macvlan."];
  }
  return ip === undefined || pool === undefined ? undefined : checkPoolAddress(pool, ip);
}

function checkOption([key, value]: readonly [string, string]): Refusal | undefined {
  if (key === "alias") return checkAlias(value);
  if (POOL_OPTIONS.includes(key)) return undefined;
  if (key === "ip") {
    if (isIpv4(value)) return undefined;
    return [`${JSON.stringify(value)} is not an IPv4 address`, "Write it as in 172.20.0.2."];
  }
  if (key === "mac") {
    if (isMacAddress(value)) return undefined;
    const hint = "Write it as in 02:42:ac:11:00:02. The first byte must be even.";
    return [`${JSON.stringify(value)} is not a unicast MAC address`, hint];
  }
  if (key !== "internal") {
    const known = ["alias", "internal", "ip", "mac", ...POOL_OPTIONS].join(", ");
    return [`the option ${key} is not supported`, `The options are ${known}.`];
  }
  if (parseBoolean(value) !== undefined) return undefined;
  return ["internal must be true or false", "Write internal=true."];
}

/**
 * Tells whether an interface can have this MAC address, which is written with colons.
 *
 * @example
 * ```ts
 * isMacAddress("02:42:ac:11:00:02"); // true
 * ```
 */
export function isMacAddress(text: string): boolean {
  return MAC_ADDRESS.test(text);
}

/** Checks a name that containers look up. */
export function checkAlias(name: string): Refusal | undefined {
  if (DNS_NAME.test(name)) return undefined;
  const hint = "Use letters, digits, dashes and underscores, at most 63 between two dots.";
  return [`${JSON.stringify(name)} is not a DNS name`, hint];
}

/** Checks one value of NetworkLink=. */
export function checkLink(value: string): Refusal | undefined {
  const { service, alias } = linkOf(value);
  return checkAlias(service) ?? checkAlias(alias);
}

/** Checks one value of PublishPort=. */
export function checkPublishedPort({ container, protocol }: PortMapping): Refusal | undefined {
  if (protocol === "sctp") return ["SCTP is not supported", "Use tcp or udp."];
  if (container.last - container.first < PORT_RANGE_MAX) return undefined;
  return [`a range can have at most ${PORT_RANGE_MAX} ports`, "Use Network=host."];
}

function linkOf(value: string): ContainerLink {
  const [service = "", alias = service] = value.toLowerCase().split(/:(.*)/s);
  return { service, alias };
}

/**
 * Returns the host ports of a mapping, or undefined if the machine chooses a free one.
 *
 * @example
 * ```ts
 * const container = { first: 80, last: 80 };
 * fixedHostPorts({ container, protocol: "tcp" }); // undefined
 * fixedHostPorts({ host: container, container, protocol: "tcp" }); // { first: 80, last: 80 }
 * ```
 */
export function fixedHostPorts({ host, container }: PortMapping): PortRange | undefined {
  return host && host.last - host.first === container.last - container.first ? host : undefined;
}

/** Whether a line outside [Container] names a port that the host connects to. */
export function namesPort({ section, key }: { section: string; key: string }): boolean {
  return /^(?:X-Health\.\w*(?:HTTP|TCP)|X-Flotilla\.(?:Port|Ingress))$/.test(`${section}.${key}`);
}

/**
 * Returns a container's host name: HostName=, or else `web-1` for `web@1.service`.
 *
 * @example
 * ```ts
 * containerHostName(parseUnitName("web@1.service"), {}); // "web-1"
 * ```
 */
export function containerHostName(
  unit: UnitName,
  {
    hostName,
    name,
  }: { readonly hostName?: string | undefined; readonly name?: string | undefined },
): string {
  if (hostName !== undefined) return hostName;
  const stem = name ?? unit.name.slice(0, -unit.type.length - 1);
  const label = stem.replace(/[^A-Za-z0-9]+/g, "-").slice(0, 63);
  return label.replace(/^-|-$/g, "") || "container";
}

type Attachment = Pick<
  ContainerSection,
  "network" | "networks" | "publishedPorts" | "links" | "instanceNames" | "requiresNetwork"
>;

/** Reads the keys that connect a container to networks. */
export function readAttachment(
  own: ContainerSettings & NetworkExtensions,
  unit: UnitName,
  files: readonly UnitFile[],
): Attachment {
  const { Network = [], NetworkAlias = [], NetworkLink = [], PublishPort = [] } = own;
  const mode = Network.find(isNetworkMode);
  const hostName = containerHostName(unit, { hostName: own.HostName, name: own.ContainerName });
  const usesNetwork =
    [Network, NetworkAlias, NetworkLink, PublishPort].some((list) => list.length > 0) ||
    (own.AddHost ?? []).some(({ ip }) => ip === "host-gateway") ||
    files.some((file) => file.assignments.some((line) => !line.isEmpty && namesPort(line)));
  return {
    network: mode ?? (Network.length > 0 ? "bridge" : "default"),
    networks: mode || own.Pod ? [] : networksOf(Network, NetworkAlias),
    publishedPorts: PublishPort,
    links: NetworkLink.map(linkOf),
    instanceNames: lowerCased([hostName, own.ContainerName ?? hostName]),
    requiresNetwork: mode === undefined && usesNetwork,
  };
}

/** Lines that name the same network are merged. */
function networksOf(values: readonly string[], shared: readonly string[]): ContainerNetwork[] {
  const lines = (values.length > 0 ? values : [DEFAULT_NETWORK]).map(splitNetwork);
  return [...new Set(lines.map(({ name }) => name))].map((name) => {
    const options = lines.filter((line) => line.name === name).flatMap((line) => line.options);
    const valuesOf = (key: string): string[] =>
      options.filter(([other]) => other === key).map(([, value]) => value);
    return {
      name,
      aliases: lowerCased([...valuesOf("alias"), ...shared]),
      internal: valuesOf("internal").some((value) => parseBoolean(value)),
      ...defined("ip", valuesOf("ip").at(-1)),
      ...defined("mac", valuesOf("mac").at(-1)?.toLowerCase()),
      ...defined("pool", readPool(options)),
    };
  });
}

function lowerCased(names: readonly string[]): string[] {
  return [...new Set(names.map((name) => name.toLowerCase()))];
}
