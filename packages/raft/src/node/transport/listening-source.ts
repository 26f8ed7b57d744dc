import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import { RaftError } from "../../index.js";
import { errorCode } from "../disk/disk.js";
import type { ConnectionSource, ListenAddress } from "./connection-source.js";
import type { TlsSource } from "./grpc-service.js";

/** TCP keepalive, so that connections from a vanished machine are eventually closed. */
const ALIVE = { keepAlive: true, keepAliveInitialDelay: 30_000 };

/** The default connection source: TCP listeners, with mutual TLS if configured. */
export class ListeningSource implements ConnectionSource {
  readonly addresses: ListenAddress[] = [];
  readonly #tls: TlsSource | undefined;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #accept: (connection: Duplex) => void = (connection) => connection.destroy();

  constructor(tls: TlsSource | undefined) {
    this.#tls = tls;
  }

  /** @throws RaftError `invalid-config` naming the address that cannot be bound */
  async listen({ host, port }: ListenAddress): Promise<void> {
    const server = this.#server();
    server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
    this.#servers.push(server);
    try {
      // Prefer IPv4, as Go does: peers dial localhost as 127.0.0.1, though it is usually also ::1.
      const { address } = await lookup(host, { order: "ipv4first" });
      // Without `exclusive`, node:cluster workers would share the listener.
      server.listen({ host: address, port, exclusive: true });
      await once(server, "listening");
    } catch (cause) {
      const address = host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
      const why =
        errorCode(cause) === "EADDRINUSE" ? "the address is in use" : (cause as Error).message;
      throw new RaftError("invalid-config", `cannot listen on ${address}: ${why}`, { cause });
    }
    const bound = server.address();
    this.addresses.push({ host, port: typeof bound === "object" && bound ? bound.port : port });
  }

  open(accept: (connection: Duplex) => void): void {
    this.#accept = accept;
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #server(): Server {
    const tls = this.#tls?.();
    if (!tls) return createServer({ noDelay: true, ...ALIVE }, (socket) => this.#accept(socket));
    const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => Buffer.from(pem));
    const clientAuth = { requestCert: true, rejectUnauthorized: true, ALPNProtocols: ["h2"] };
    return createTlsServer({ ca, cert, key, noDelay: true, ...ALIVE, ...clientAuth }, (socket) =>
      this.#accept(socket),
    );
  }
}
