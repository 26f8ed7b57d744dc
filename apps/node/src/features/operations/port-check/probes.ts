import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, type Socket as TcpSocket } from "node:net";
import { hostOf } from "../../../pki/protocol.js";

/** Covers one retransmission of a lost SYN. */
export const PROBE_MS = 2_500;
const RESEND_MS = 50;

/** Tells whether the host and port of a URL accept a TCP connection. */
export async function accepts(url: string): Promise<boolean> {
  const socket = await tryConnect(hostOf(url), portOf(url));
  socket?.destroy();
  return socket !== undefined;
}

/** Returns a TCP connection, or undefined if the port does not accept one in time. */
export function tryConnect(host: string, port: number): Promise<TcpSocket | undefined> {
  const { promise, resolve } = Promise.withResolvers<TcpSocket | undefined>();
  const socket = connect({ host, port });
  const giveUp = (): void => {
    if (socket.connecting) socket.destroy();
  };
  // After a stall of this process, the timer fires before a finished connection is noticed.
  const timer = setTimeout(() => setImmediate(giveUp), PROBE_MS);
  socket.on("connect", () => resolve(socket)).on("close", () => resolve(undefined));
  socket.on("error", () => undefined);
  return promise.finally(() => clearTimeout(timer));
}

/** Returns the port of an HTTPS URL. */
export function portOf(url: string): number {
  return Number(new URL(url).port || 443);
}

/** Listens on a UDP port. Returns undefined if it is in use, as it is once the tunnel exists. */
export async function listenUdp(port: number): Promise<Socket | undefined> {
  const socket = createSocket("udp4");
  try {
    await once(socket.bind(port), "listening");
    return socket.on("error", () => undefined);
  } catch {
    socket.close();
    return undefined;
  }
}

/**
 * Keeps sending a text to a UDP port. It uses a port of its own, or a stateful firewall would take the
 * other side's datagrams for replies.
 */
export function sendRepeatedly(ip: string, port: number, text: () => string): Disposable {
  const socket = createSocket("udp4").on("error", () => undefined);
  const send = (): void => socket.send(text(), port, ip, () => undefined);
  const timer = setInterval(send, RESEND_MS);
  send();
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      socket.close();
    },
  };
}
