import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { lstatSync, unlinkSync } from "node:fs";
import { connect, type Server, type Socket } from "node:net";

/** A listen address: host and port, or the path of a Unix socket. */
export interface Place {
  readonly host: string;
  readonly port: number;
  readonly path?: string;
}

/** Returns the remote address as `host:port`, or "" for a Unix socket. */
export function callerAddress(connection: object): string {
  const { remoteAddress, remotePort } = connection as Partial<Socket>;
  if (remoteAddress === undefined || remotePort === undefined) return "";
  return `${remoteAddress.includes(":") ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
}

/**
 * Listens and resolves to the port, or to 0 for a Unix socket. Rejects with Node's error. A stale
 * socket file is removed first, and Node removes the new one on close. Ports are exclusive, because
 * each node:cluster worker has its own store.
 *
 * A host name resolves to IPv4 first, as in Go: etcd's clients dial 127.0.0.1 by default, but
 * `localhost` is also ::1 on most machines.
 */
export async function listenOn(server: Server, { host, port, path }: Place): Promise<number> {
  if (path === undefined) {
    const { address } = await lookup(host, { order: "ipv4first" });
    // Without a host, Node binds :: and falls back to 0.0.0.0 on a machine without IPv6.
    const place = address === "::" ? {} : { host: address };
    server.listen({ port, ...place, exclusive: true });
  } else {
    await removeLeftOver(path);
    server.listen({ path, exclusive: true });
  }
  await once(server, "listening");
  const address = server.address();
  return address !== null && typeof address === "object" ? address.port : port;
}

/** Removes a stale socket file. Any other file is left in place, and listening then fails. */
async function removeLeftOver(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const probe = connect(path);
  try {
    await once(probe, "connect");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED") unlinkSync(path);
  } finally {
    probe.destroy();
  }
}
