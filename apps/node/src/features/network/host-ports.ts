import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import type { PortMapping } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { Records } from "../../state/records.js";

export type HostPorts = Records["attachment"]["ports"][number];

/** The ports from which one is picked if PublishPort= names none. They are below Linux's ephemeral range. */
const PICKED = { first: 30_000, last: 32_767 };
/** Of a longer range, only so many ports are checked for a listener on the host. */
const CHECKS_MAX = 256;
/** A port of this address is taken only by a process that listens on all addresses. */
const SPARE_ADDRESS = "127.210.0.1";
const NO_ADDRESS = "on an address that this machine does not have";

/** The host ports that are taken, each with a description of its user. */
export type PortUsers = readonly (readonly [ports: HostPorts, user: string])[];

/** The ports of a container on the host's IPv4 and IPv6 addresses. */
export type ChosenPorts = Pick<Records["attachment"], "ports" | "ipv6Ports">;

const isIpv6 = ({ ip }: { readonly ip?: string }): boolean => ip?.includes(":") === true;

/**
 * Separates the result of {@link choosePorts} by family. With `opensIpv6`, a mapping without an address
 * is in both, unless another mapping has its port on an IPv6 address.
 */
export function byFamily(
  mappings: readonly PortMapping[],
  chosen: readonly HostPorts[],
  opensIpv6: boolean,
): ChosenPorts {
  const named = chosen.filter(isIpv6);
  const implied = chosen
    .filter((_, index) => opensIpv6 && mappings[index]?.ip === undefined)
    .map((ports) => ({ ...ports, ip: "::" }))
    .filter((ports) => !named.some((other) => collide(ports, other)));
  const ipv6Ports = [...named, ...implied];
  return {
    ports: chosen.filter((ports) => !isIpv6(ports)),
    ...(ipv6Ports.length > 0 && { ipv6Ports }),
  };
}

/** Chooses the host ports of a container. Throws `address-in-use` if a mapping has no free ones. */
export async function choosePorts(
  mappings: readonly PortMapping[],
  taken: PortUsers,
  findObstacle: (ports: HostPorts) => Promise<string | undefined> = bindError,
): Promise<HostPorts[]> {
  const chosen: HostPorts[] = [];
  for (const { ip, host, container, protocol } of mappings) {
    if (protocol === "sctp") continue;
    const count = container.last - container.first + 1;
    const { first, last } = host ?? PICKED;
    const users = [...taken, ...chosen.map((ports) => [ports, "used by the unit itself"] as const)];
    let obstacle: string | undefined = "too few for the container's ports";
    for (let port = first; obstacle !== undefined && port + count - 1 <= last; port++) {
      const address = ip === undefined || ip === "0.0.0.0" ? {} : { ip };
      const ports = { ...address, host: port, container: container.first, count, protocol };
      obstacle = users.find(([other]) => collide(ports, other))?.[1] ?? (await findObstacle(ports));
      if (obstacle === undefined) chosen.push(ports);
    }
    if (obstacle === undefined) continue;
    const name = `${ip ? `${ip}:` : ""}${first}${last > first ? `-${last}` : ""}/${protocol}`;
    throw new NodeError("address-in-use", `cannot publish port ${name}: it is ${obstacle}`, {
      hint: "publish it on another port of the host, or name none to get a free one",
    });
  }
  return chosen;
}

/**
 * Throws `address-in-use` if the host keeps a port from a container that is to start later. The ports that
 * containers have now are left to the scheduler, because those may stop first.
 */
export async function checkPortsAhead(
  mappings: readonly PortMapping[],
  ofContainers: readonly HostPorts[],
  findObstacle: (ports: HostPorts) => Promise<string | undefined> = bindError,
): Promise<void> {
  const fixed = mappings.filter(({ host }) => host !== undefined);
  await choosePorts(fixed, [], async (ports) => {
    if (ofContainers.some((other) => collide(ports, other))) return undefined;
    // The address may be the gateway of a subnet that the start creates.
    const obstacle = await findObstacle(ports);
    return obstacle === NO_ADDRESS ? undefined : obstacle;
  });
}

/** Tells whether two ranges have a port in common on some address. */
export function collide(a: HostPorts, b: HostPorts): boolean {
  const isOnAll = [a.ip, b.ip].some((ip) => ip === undefined || ip === "::");
  const isSameAddress = isIpv6(a) === isIpv6(b) && (isOnAll || a.ip === b.ip);
  const overlap = a.host < b.host + b.count && b.host < a.host + a.count;
  return a.protocol === b.protocol && isSameAddress && overlap;
}

/**
 * Returns the check of {@link choosePorts} for a container whose subnets have these gateways. The host
 * gets such an address only with the subnet's first container.
 */
export function checkWithGateways(
  gateways: readonly string[],
): (ports: HostPorts) => Promise<string | undefined> {
  return async (ports) => {
    const obstacle = await bindError(ports);
    const isComing = obstacle === NO_ADDRESS && gateways.includes(ports.ip ?? "");
    return isComing ? await bindError({ ...ports, ip: SPARE_ADDRESS }) : obstacle;
  };
}

/** NAT would silently take the port from a process on the host, such as sshd. */
async function bindError({ ip, host, count, protocol }: HostPorts): Promise<string | undefined> {
  // An IPv6 port has a socket, whose binding is the check.
  if (ip?.includes(":")) return undefined;
  for (let port = host; port < host + Math.min(count, CHECKS_MAX); port++) {
    const address = ip ?? "0.0.0.0";
    const socket =
      protocol === "tcp"
        ? createServer((connection) => connection.destroy()).listen(port, address)
        : createSocket("udp4").bind(port, address);
    try {
      await once(socket, "listening");
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "EADDRNOTAVAIL") return NO_ADDRESS;
      return "used by a process on the host";
    } finally {
      socket.close(() => undefined);
    }
  }
  return undefined;
}
