import { IPV6_PORTS_LABEL } from "@flotilla/units/internal";
import type { Port } from "../model/service.js";
import { type ServiceContext, useAddition } from "./context.js";
import { inGatewayOrder, type JoinedNetwork, joinedNetworks } from "./joined-networks.js";

/** Converts the `ports` of a service that can publish them. */
export function writePorts(context: ServiceContext): void {
  const { service, unit } = context;
  const networks = inGatewayOrder(joinedNetworks(context)).filter(({ hasUplink }) => !hasUplink);
  const ports = (service.ports ?? []).map((port) => withDefaultAddress(context, port, networks[0]));
  const isIpv6Closed = ports.some(hasRemoteIpv6Clients) && closesIpv6(context, networks);

  for (const [index, port] of ports.entries()) {
    if (isIpv6Closed && port.host_ip && hasRemoteIpv6Clients(port)) continue;
    unit.plain("Container.PublishPort", portText(context, port), ["ports", index]);
  }

  const isOnAllAddresses = ports.some(({ host_ip: ip }) => !ip);
  if (isOnAllAddresses && !isIpv6Closed && useAddition(context, "ipv6-ports")) {
    unit.raw("Container.Label", `${IPV6_PORTS_LABEL}=yes`, ["ports"]);
  }
}

function withDefaultAddress(
  context: ServiceContext,
  port: Port,
  network: JoinedNetwork | undefined,
): Port {
  if (port.host_ip || network?.hostIp === undefined) return port;
  return useAddition(context, "host-binding") ? { ...port, host_ip: network.hostIp } : port;
}

function hasRemoteIpv6Clients({ host_ip: ip }: Port): boolean {
  return !ip || (ip.includes(":") && ip !== "::1");
}

/**
 * Tells whether the ports stay closed over IPv6, and warns if so. With `enable_ipv6`, Docker keeps a
 * client's address. The relay would show the gateway's, which passes an allow list of private ranges.
 */
function closesIpv6(context: ServiceContext, networks: readonly JoinedNetwork[]): boolean {
  const network = networks.find(({ ipv6 }) => ipv6);
  if (network === undefined || !useAddition(context, "closed-ipv6")) return false;

  context.unit.warn(
    ["ports"],
    `they stay closed over IPv6, because the network ${network.key} has enable_ipv6 and every IPv6 client would appear with a private address; to serve IPv6, use ingress or network_mode: host, or remove enable_ipv6 if the clients' addresses do not matter`,
    "harmless",
  );
  return true;
}

function portText(context: ServiceContext, port: Port): string {
  const { published, target, protocol } = port;
  const isImplied = port.host_ip === "0.0.0.0" && !useAddition(context, "wildcard-address");
  const ip = isImplied ? undefined : port.host_ip;
  const host = published === "0" ? "" : (published ?? "");
  const address = ip?.includes(":") ? `[${ip}]` : ip;
  const prefix = address ? `${address}:${host}:` : host && `${host}:`;
  return `${prefix}${target}${protocol === "tcp" ? "" : `/${protocol}`}`;
}
