import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { serveConnection } from "@flotilla/discovery/dns";
import type { Responder } from "./responder.js";

const CONNECTIONS_MAX = 1_024;
const CLIENT_CONNECTIONS_MAX = 32;
const IDLE_MS = 10_000;
/** The pause between attempts to get the TCP port from the previous server, in milliseconds. */
const TCP_RETRY_MS_MIN = 20;
const TCP_RETRY_MS_MAX = 5_000;

/** The sockets of a name server. */
export interface Listeners {
  /** Frees the TCP port for the next server. Queries in progress are still answered. */
  retire(): void;
  close(): void;
}

/**
 * Serves DNS on a port that the previous server may still have. Linux delivers datagrams to the
 * socket that was bound last, so none is lost in the change. Rejects if UDP cannot be bound.
 */
export async function listen(responder: Responder, host: string, port: number): Promise<Listeners> {
  const udp = createSocket({ type: "udp4", reuseAddr: true });
  udp.on("message", async (message, from) => {
    const response = await responder.respond(message, "udp", from.address).catch(() => undefined);
    if (response && from.port > 0) udp.send(response, from.port, from.address, () => {});
  });
  await once(udp.bind(port, host), "listening");
  // An error of a bound socket concerns one datagram.
  udp.on("error", () => {});

  const connections = new Map<Socket, string>();
  const tcp = createServer((socket) => {
    const source = socket.remoteAddress ?? "";
    const open = [...connections.values()].filter((each) => each === source).length;
    if (open >= CLIENT_CONNECTIONS_MAX) return void socket.destroy();
    connections.set(socket, source);
    socket.on("close", () => connections.delete(socket));
    void serveConnection(socket, IDLE_MS, (message) => responder.respond(message, "tcp", source));
  });
  tcp.maxConnections = CONNECTIONS_MAX;
  let retry: NodeJS.Timeout | undefined;
  let retryMs = TCP_RETRY_MS_MIN;
  tcp.on("error", () => {
    if (tcp.listening) return;
    retry = setTimeout(() => tcp.listen(port, host), retryMs);
    retryMs = Math.min(1.5 * retryMs, TCP_RETRY_MS_MAX);
  });
  await once(tcp.listen(port, host), "listening").catch(() => undefined);
  const retire = (): void => {
    clearTimeout(retry);
    tcp.close();
  };
  return {
    retire,
    close() {
      retire();
      udp.close();
      for (const socket of connections.keys()) socket.destroy();
    },
  };
}
