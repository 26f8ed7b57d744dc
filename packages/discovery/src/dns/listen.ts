import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv6, type Server } from "node:net";
import { listenRefusal } from "../listen-refusal.js";
import { codeOf } from "../store/deadline.js";

/** With port 0, the number of attempts to find a port that is free for both UDP and TCP. */
const FREE_PORT_TRIES = 20;

/** Room for a burst of thousands of queries. Linux grants at most `net.core.rmem_max`. */
const RECEIVE_BYTES = 4 * 2 ** 20;

export interface Listeners {
  readonly udp: UdpSocket;
  readonly tcp: Server;
  readonly port: number;
}

/**
 * Listens on one port over UDP and TCP. Port 0 picks a free port.
 *
 * @throws DiscoveryError "address-in-use", "listen-failed"
 */
export async function listen(host: string, port: number): Promise<Listeners> {
  for (let tries = 1; ; tries++) {
    const udp = await listenUdp(host, port);
    const bound = udp.address().port;
    try {
      return { udp, tcp: await listenTcp(host, bound), port: bound };
    } catch (error) {
      udp.close();
      const again = port === 0 && tries < FREE_PORT_TRIES && codeOf(error) === "address-in-use";
      if (!again) throw error;
    }
  }
}

/** Lets a bound socket hold a burst of queries, as far as the system allows. */
export function enlargeBuffer(socket: UdpSocket): void {
  try {
    socket.setRecvBufferSize(RECEIVE_BYTES);
  } catch {
    // BSD refuses a size above its limit, and keeps the default.
  }
}

async function listenUdp(host: string, port: number): Promise<UdpSocket> {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  try {
    socket.bind(port, host);
    await once(socket, "listening");
    enlargeBuffer(socket);
    return socket;
  } catch (error) {
    socket.close();
    throw listenRefusal(error, "DNS over UDP", host, port);
  }
}

async function listenTcp(host: string, port: number): Promise<Server> {
  const server = createServer({ allowHalfOpen: true });
  try {
    server.listen(port, host);
    await once(server, "listening");
    return server;
  } catch (error) {
    throw listenRefusal(error, "DNS over TCP", host, port);
  }
}
