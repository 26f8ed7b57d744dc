// Finds what would keep a container from the ports that it publishes on this server.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import type { NetworkAttachment } from "@flotilla/client";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork, PortMap } from "../docker/types.js";

/** A request for one port of the server, out of a range. Most ranges have a single port. */
export interface HostPorts {
  readonly ip: string;
  readonly first: number;
  readonly last: number;
  readonly protocol: string;
}

/** Ports that a container has now. */
export interface HeldPorts extends HostPorts {
  /** The container, as a message names it. */
  readonly holder: string;
  /** It has a socket on them, which the move closes. */
  readonly isReleased?: boolean;
}

const ANY_ADDRESS = "0.0.0.0";

/** Lists the ports that a container opens when it starts. Only a bridge with a way out has any. */
export function publishedPortsOf(
  container: DockerContainer,
  networks: readonly DockerNetwork[],
): HostPorts[] {
  const { HostConfig, NetworkSettings } = container;
  if (/^(?:host|none|container:.*)$/.test(HostConfig.NetworkMode)) return [];

  const closed = networks
    .filter(({ Driver, Internal }) => Internal || Driver !== "bridge")
    .map(({ Name }) => Name);
  const joined = Object.keys(NetworkSettings.Networks ?? {});
  const isClosed = joined.length > 0 && joined.every((name) => closed.includes(name));
  return isClosed ? [] : hostPortsOf(HostConfig.PortBindings);
}

/** Lists the IPv4 ports of Docker's bindings, without those that are chosen at random. */
function hostPortsOf(bindings: PortMap | null | undefined): HostPorts[] {
  return Object.entries(bindings ?? {}).flatMap(([port, own]) => {
    const [, protocol = "tcp"] = port.split("/");
    return (own ?? []).flatMap(({ HostIp, HostPort }) => {
      const [first = 0, last = first] = HostPort.split("-").map(Number);
      if (first === 0 || HostIp.includes(":") || protocol === "sctp") return [];
      return { ip: HostIp || ANY_ADDRESS, first, last, protocol };
    });
  });
}

/** Lists the ports of Docker's running containers. Those for which `stops` is true become free. */
export function heldInDocker(
  containers: readonly DockerContainer[],
  stops: (container: DockerContainer) => boolean,
): HeldPorts[] {
  const running = containers.filter(({ State }) => State.Running);
  return running.flatMap((container) => {
    const holder = `Docker's container ${nameOf(container)}`;
    const isReleased = stops(container);
    const published = hostPortsOf(container.NetworkSettings.Ports);
    return published.map((ports) => ({ ...ports, holder, isReleased }));
  });
}

/** Lists the ports of Flotilla's containers. They have no sockets, so no other program notices them. */
export function heldInFlotilla(attachments: readonly NetworkAttachment[]): HeldPorts[] {
  return attachments.flatMap(({ unit, ports }) =>
    ports.map(({ ip = ANY_ADDRESS, host, count, protocol }) => ({
      ip,
      first: host,
      last: host + count - 1,
      protocol,
      holder: `Flotilla's ${unit}`,
    })),
  );
}

/** Says why no port of a request will be free, or returns undefined if one will. */
export async function findPortProblem(
  wanted: HostPorts,
  held: readonly HeldPorts[],
): Promise<string | undefined> {
  const { ip, first, last, protocol } = wanted;
  let cause: string | undefined;
  for (let port = first; port <= last; port++) {
    const users = held.filter((other) => hasPort(other, wanted, port));
    const staying = users.find(({ isReleased }) => !isReleased);
    if (staying) cause = `is used by ${staying.holder}`;
    else cause = users.length > 0 ? undefined : await findBindProblem(wanted, port);
    if (cause === undefined) return undefined;
  }
  const address = ip === ANY_ADDRESS ? "" : `${ip}:`;
  return `port ${address}${first}${last > first ? `-${last}` : ""}/${protocol} ${cause}`;
}

function hasPort(held: HostPorts, { ip, protocol }: HostPorts, port: number): boolean {
  const sharesAddress = held.ip === ip || held.ip === ANY_ADDRESS || ip === ANY_ADDRESS;
  return sharesAddress && held.protocol === protocol && held.first <= port && port <= held.last;
}

/** Binds a port for a moment, as both engines do when a container starts. */
async function findBindProblem(
  { ip, protocol }: HostPorts,
  port: number,
): Promise<string | undefined> {
  const socket =
    protocol === "tcp"
      ? createServer((connection) => connection.destroy()).listen(port, ip)
      : createSocket("udp4").bind(port, ip);
  try {
    await once(socket, "listening");
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EADDRNOTAVAIL") return "is on an address that this server does not have";
    return code === "EADDRINUSE" ? "is used by a program of the host" : undefined;
  } finally {
    await new Promise((resolve) => socket.close(() => resolve(undefined)));
  }
}
