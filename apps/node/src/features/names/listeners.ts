import { createSocket, type RemoteInfo, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { enlargeBuffer, serveConnection } from "@flotilla/discovery/dns";
import { FairShare } from "./fair-share.js";
import type { Responder } from "./responder.js";

/** A container alone gets half of them. */
const CONNECTIONS_MAX = 4_096;
const IDLE_MS = 10_000;
/** The pause between attempts to get the TCP port from the previous server, in milliseconds. */
const TCP_RETRY_MS_MIN = 20;
const TCP_RETRY_MS_MAX = 5_000;

/** The address and ports of a name server. */
export interface ListenSettings {
  readonly address: string;
  readonly port: number;
  /** Gets the datagrams that exceed a container's share of `port`. They are answered from `port`. */
  readonly overflowPort: number;
}

/** The sockets of a name server. */
export interface Listeners {
  /** The number of datagrams that were read from the overflow port, by source address. */
  readonly overflowed: ReadonlyMap<string, number>;
  /** The number of TCP connections that were closed because too many were open, by source address. */
  readonly refused: ReadonlyMap<string, number>;
  /** Frees the TCP port for the next server. Queries in progress are still answered. */
  retire(): void;
  close(): void;
}

/**
 * Serves DNS on a port that the previous server may still have. Linux delivers datagrams to the
 * socket that was bound last, so none is lost in the change. Rejects if UDP cannot be bound.
 */
export async function listen(responder: Responder, settings: ListenSettings): Promise<Listeners> {
  const { address: host, port, overflowPort } = settings;
  const overflowed = new Map<string, number>();
  const onQuery = (message: Buffer, from: RemoteInfo): void => {
    const send = (response: Buffer | undefined): void => {
      if (response && from.port > 0) udp.send(response, from.port, from.address);
    };
    const cached = responder.cached(message, from.address);
    if (cached !== undefined) send(cached);
    else responder.respond(message, "udp", from.address).then(send).catch(ignore);
  };
  const udp = await bind(host, port, onQuery);
  const overflow = await bind(host, overflowPort, (message, from) => {
    overflowed.set(from.address, (overflowed.get(from.address) ?? 0) + 1);
    onQuery(message, from);
  });

  const connections = new Set<Socket>();
  const shares = new FairShare(CONNECTIONS_MAX);
  const tcp = createServer({ allowHalfOpen: true }, (socket) => {
    const source = socket.remoteAddress ?? "";
    if (!shares.take(source)) return void socket.destroy();
    connections.add(socket);
    socket.on("close", () => {
      connections.delete(socket);
      shares.release(source);
    });
    void serveConnection(socket, IDLE_MS, (message) => responder.respond(message, "tcp", source));
  });
  const listenTcp = (): typeof tcp => tcp.listen({ host, port, backlog: CONNECTIONS_MAX });
  let retry: NodeJS.Timeout | undefined;
  let retryMs = TCP_RETRY_MS_MIN;
  tcp.on("error", () => {
    if (tcp.listening) return;
    retry = setTimeout(listenTcp, retryMs);
    retryMs = Math.min(1.5 * retryMs, TCP_RETRY_MS_MAX);
  });
  await once(listenTcp(), "listening").catch(ignore);
  const retire = (): void => {
    clearTimeout(retry);
    tcp.close();
  };
  return {
    overflowed,
    refused: shares.refused,
    retire,
    close() {
      retire();
      udp.close();
      overflow.close();
      for (const socket of connections) socket.destroy();
    },
  };
}

async function bind(
  host: string,
  port: number,
  onMessage: (message: Buffer, from: RemoteInfo) => void,
): Promise<UdpSocket> {
  const socket = createSocket({
    type: "udp4",
    reuseAddr: true,
    // Every destination is an address. The default would put each send off to a later tick.
    lookup: (address, _, found) => found(null, address, 4),
  });
  const listening = once(socket.on("message", onMessage), "listening");
  socket.bind(port, host);
  await listening;
  enlargeBuffer(socket);
  // An error of a bound socket concerns one datagram.
  return socket.on("error", ignore);
}

function ignore(): void {}
