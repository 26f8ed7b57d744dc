import { isIpv4, isIpv6 } from "../keys/address-types.js";
import type { ValueType } from "../keys/value-type.js";
import { parseInteger } from "../values/scalars.js";
import { lines, single } from "./podman-value.js";
import type { HostMapping, PortMapping, PortRange } from "./types.js";

function parseRange(text: string): PortRange | undefined {
  const [from = "", to = from, ...more] = text.split("-");
  const [first, last] = [from, to].map((port) =>
    /^\d+$/.test(port) ? parseInteger(port.replace(/^0+(?=\d)/, ""), 1, 65_535) : undefined,
  );
  const isRange = first !== undefined && last !== undefined && first <= last;
  return isRange && more.length === 0 ? { first, last } : undefined;
}

/** Parses `ip:host:container/protocol`. Only the container port is required. */
export function parsePort(text: string, allowsChoice = false): PortMapping | undefined {
  const match = /^(?:(\[[^\]]*\]|[^:[\]]*):)?(?:([^:[\]]*):)?([^:/]+)(?:\/([^/]*))?$/.exec(text);
  if (match === null) return undefined;
  const [, first, second, container = "", protocol = "tcp"] = match;
  // With two parts the first is the host's port.
  const [ip, host] = second === undefined ? [undefined, first] : [first, second];
  const containerPorts = parseRange(container);
  const hostPorts = host === undefined || host === "" ? undefined : parseRange(host);
  if (containerPorts === undefined || (host && hostPorts === undefined)) return undefined;
  if (!["tcp", "udp", "sctp"].includes(protocol)) return undefined;
  const address = ip?.replace(/^\[(.*)\]$/, "$1");
  if (address && !(ip?.startsWith("[") ? isIpv6(address) : isIpv4(address))) return undefined;
  const length = ({ first: from, last: to }: PortRange): number => to - from;
  const isChoice = allowsChoice && length(containerPorts) === 0;
  if (hostPorts && !isChoice && length(hostPorts) !== length(containerPorts)) return undefined;
  return {
    ...(address ? { ip: address } : {}),
    ...(hostPorts ? { host: hostPorts } : {}),
    container: containerPorts,
    protocol: protocol as PortMapping["protocol"],
  };
}

/** PublishPort=. */
export const publishedPorts: ValueType<readonly PortMapping[]> = lines(
  "port to publish",
  "8080:80, 127.0.0.1:53:53/udp or 8000-8010:8000-8010",
  (text) => parsePort(text),
);

/** PublishPort= of a container unit. As in Docker, `9000-9002:90` means any free port of the range. */
export const publishedPortChoices: ValueType<readonly PortMapping[]> = lines(
  "port to publish",
  "8080:80, 127.0.0.1:53:53/udp, 8000-8010:8000-8010 or 9000-9002:90",
  (text) => parsePort(text, true),
);

/** ExposeHostPort=. */
export const exposedPorts: ValueType<readonly string[]> = lines(
  "port to expose",
  "80, 50-59 or 53/udp",
  (text) => {
    const match = /^([\d-]+)(?:\/(?:tcp|udp|sctp))?$/.exec(text.trim());
    return match !== null && parseRange(match[1]!) !== undefined ? text.trim() : undefined;
  },
  "error",
);

/** AddHost=: host names separated by semicolons, and their address. */
export const hostMappings: ValueType<readonly HostMapping[]> = lines(
  "host name and address",
  "db.example.com:10.0.0.7",
  (text) => {
    const colon = text.indexOf(":");
    const names = text.slice(0, Math.max(0, colon)).split(";");
    const ip = text.slice(colon + 1).replace(/^\[(.*)\]$/, "$1");
    const isAddress = isIpv4(ip) || isIpv6(ip) || ip === "host-gateway";
    return names.every((name) => name !== "") && isAddress ? { names, ip } : undefined;
  },
);

export const ipv4: ValueType<string> = single("IPv4 address", "10.88.64.128", (text) =>
  isIpv4(text) ? text : undefined,
);
export const ipv6: ValueType<string> = single("IPv6 address", "fd46:db93:aa76::10", (text) =>
  isIpv6(text) ? text : undefined,
);

function isAddress(text: string): boolean {
  return isIpv4(text) || isIpv6(text);
}

/** DNS=: addresses, and in a container `none` for leaving resolv.conf alone. */
export const nameservers: ValueType<readonly string[]> = lines(
  "DNS server address",
  "10.0.0.53",
  (text) => (isAddress(text) || text === "none" ? text : undefined),
);

export const gateways: ValueType<readonly string[]> = lines("gateway", "10.0.0.1", (text) =>
  isAddress(text) ? text : undefined,
);

function isSubnet(text: string): boolean {
  const [address = "", length = "", ...more] = text.split("/");
  const bits = isIpv4(address) ? 32 : isIpv6(address) ? 128 : -1;
  return more.length === 0 && parseInteger(length, 0, bits) !== undefined;
}

export const subnets: ValueType<readonly string[]> = lines("subnet", "10.0.0.0/24", (text) =>
  isSubnet(text) ? text : undefined,
);

/** IPRange=: a subnet, or `first-last`. */
export const addressRanges: ValueType<readonly string[]> = lines(
  "address range",
  "10.0.0.128/25 or 10.0.0.10-10.0.0.20",
  (text) => {
    const ends = text.split("-");
    return isSubnet(text) || (ends.length === 2 && ends.every(isAddress)) ? text : undefined;
  },
);
