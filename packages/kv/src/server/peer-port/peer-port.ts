import type { RequestListener } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { RaftError } from "@flotilla/raft";
import type { ConnectionSource } from "@flotilla/raft/node";
import { type ConnectionGate, policyOf } from "../../access/connection-gate.js";
import { addressOf, type Listener } from "../../member/options.js";
import type { ServerIdentity } from "../../tls/server-identity.js";
import { ClientPort } from "../client-port/client-port.js";
import { connectionsMax } from "../client-port/connections-max.js";
import { cannotListen } from "../grpc/binding.js";
import { refuseConnection } from "./refused-connection.js";

export interface PeerPortOptions {
  /** For TLS addresses, which require a certificate from every peer. Null if there are none. */
  readonly identity: ServerIdentity | null;
  /** Called when a peer's connection is rejected. */
  readonly onRefused: (error: Error) => void;
  /** Admits only connections with full access. */
  readonly gate?: ConnectionGate | undefined;
}

/**
 * The peer port: Raft over gRPC, plus etcd's HTTP routes, on TCP addresses and Unix sockets.
 * Certificates can be renewed at run time. A peer whose certificate is rejected is told the reason.
 */
export class PeerPort implements ConnectionSource {
  readonly #port = new ClientPort(connectionsMax().members);
  readonly #options: PeerPortOptions;
  readonly #listeners: Listener[] = [];
  #routes: RequestListener | null = null;

  constructor(options: PeerPortOptions) {
    this.#options = options;
  }

  /** The bound addresses, in the order of the `listen` calls. */
  get addresses(): readonly Listener[] {
    return this.#listeners;
  }

  /** Binds an address. Connections wait for {@link open}. Rejects with KvError `unavailable`. */
  async listen(listener: Listener): Promise<void> {
    try {
      const identity = listener.secure ? this.#options.identity : null;
      const port = await this.#port.listen(listener, identity);
      this.#listeners.push({ ...listener, port });
    } catch (error) {
      throw cannotListen("members", addressOf(listener), error as Error);
    }
  }

  open(accept: (connection: Duplex) => void): void {
    const { gate } = this.#options;
    const admit = async (socket: Socket): Promise<string | null> => {
      const access = (await gate?.admit(socket, "peer")) ?? "full";
      return access === "full" ? null : access.reason;
    };
    this.#port.open({
      ...(gate && { admit }),
      http2: accept,
      http1: (request, response) => {
        if (this.#routes === null) response.writeHead(503).end();
        else this.#routes(request, response);
      },
      refused: (connection, why) => {
        const peer = connection.remoteAddress ?? "a socket";
        const isLimited = policyOf(connection) !== undefined;
        const reason = isLimited ? why : `client certificate authentication failed: ${why}`;
        this.#options.onRefused(
          new RaftError("bad-certificate", `rejected connection from ${peer}: ${reason}`),
        );
        // Use the text with which Go's TLS reports a rejected client certificate.
        refuseConnection(
          connection,
          isLimited ? `permission denied: ${why}` : `remote error: tls: bad certificate: ${why}`,
        );
      },
    });
  }

  /** Sets the HTTP handler. Until then, requests get 503. */
  route(routes: RequestListener): void {
    this.#routes = routes;
  }

  async close(): Promise<void> {
    this.#port.destroy();
  }
}
