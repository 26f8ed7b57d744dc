import type { Connection } from "../runtime.js";
import type { HandedListener } from "./socket-unit.js";

/** A connection being passed to its per-connection service (Accept=yes). */
export interface HandedConnection extends HandedListener {
  close(): Promise<void>;
}

/** Describes a connection for its service. */
export function handConnection({ id, peer, close }: Connection): HandedConnection {
  return { id, name: "connection", variables: variablesOf(peer), close };
}

function variablesOf(peer: Connection["peer"]): Readonly<Record<string, string>> {
  if (peer.family === "unix") return {};
  const host = peer.family === "vsock" ? `vsock:${peer.cid}` : plain(peer.host);
  return { REMOTE_ADDR: host, REMOTE_PORT: `${peer.port}` };
}

/** The instance of the template, as systemd names it: a number, then both ends. */
export function instanceOf(number: number, { peer }: Connection): string {
  if (peer.family === "unix") return `${number}-${peer.pid}-${peer.uid}`;
  const local = peer.family === "vsock" ? peer.localCid : plain(peer.localHost);
  return `${number}-${local}:${peer.localPort}-${sourceOf(peer)}:${peer.port}`;
}

/** Counts the per-connection units whose names show the same peer address as this connection. */
export function countFromSource(units: readonly string[], { peer }: Connection): number {
  // Local peers are not counted by source.
  if (peer.family === "unix") return 0;
  const source = sourceOf(peer);
  return units.filter((name) => /-([^-]+):\d+\.service$/.exec(name)?.[1] === source).length;
}

function sourceOf(peer: Exclude<Connection["peer"], { family: "unix" }>): string {
  return peer.family === "vsock" ? `${peer.cid}` : plain(peer.host);
}

/** Unwraps an IPv4-mapped IPv6 address. */
function plain(host: string): string {
  return host.replace(/^::ffff:(?=[\d.]+$)/, "");
}
