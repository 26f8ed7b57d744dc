import type { PortClaim } from "@flotilla/scheduler";
import type { Listener, UnitModel } from "@flotilla/units";
import { attachmentOf, fixedHostPorts } from "@flotilla/units/internal";
import { withContainers } from "./pods.js";

/** `PORT`, `IPV4:PORT` or `[IPV6]:PORT`, each with an optional interface. */
const INTERNET_ADDRESS = /^(?:(?:([\d.]+)|\[([^\]]+)\]):)?(\d+)(?:%.+)?$/;

/** Returns the ports of its machine that a unit declares. */
export function portClaimsOf(model: UnitModel): PortClaim[] {
  const { socket } = model;
  const container = attachmentOf(model);
  if (container !== undefined && container.network !== "host") {
    return container.publishedPorts.flatMap((mapping) => {
      const [host, { ip, protocol }] = [fixedHostPorts(mapping), mapping];
      return host === undefined || protocol === "sctp"
        ? []
        : { ...host, protocol, ...addressOf(ip) };
    });
  }
  const own = withContainers(model).flatMap(({ flotilla: { port, protocol } }) =>
    port === undefined ? [] : { first: port, last: port, protocol },
  );
  return [...own, ...(socket?.listeners.flatMap(claimOf) ?? [])];
}

function claimOf({ kind, address }: Listener): PortClaim[] {
  const [, ipv4, ipv6, port] = INTERNET_ADDRESS.exec(address) ?? [];
  if (port === undefined || (kind !== "stream" && kind !== "datagram")) return [];
  const protocol = kind === "stream" ? "tcp" : "udp";
  return [{ first: Number(port), last: Number(port), protocol, ...addressOf(ipv4 ?? ipv6) }];
}

function addressOf(ip: string | undefined): Pick<PortClaim, "ip"> {
  return ip === undefined || ip === "0.0.0.0" || ip === "::" ? {} : { ip };
}
