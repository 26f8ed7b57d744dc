import { createServer as createHttpServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { ServerIdentity } from "../../tls/server-identity.js";
import { connectionsMax } from "./connections-max.js";
import { listenOn, type Place } from "./listen.js";
import { type StatusHandler, statusListener } from "./status-handler.js";

/**
 * Implements etcd's `--listen-metrics-urls`: serves metrics and health without requiring a client
 * certificate.
 */
export class StatusPort {
  readonly #servers: Server[] = [];
  #routes: RequestListener | null = null;

  /** Resolves to the port, or rejects with Node's error. Responds with 503 until {@link serve}. */
  async listen(place: Place, identity: ServerIdentity | null): Promise<number> {
    const answer: RequestListener = (request, response) => {
      if (this.#routes === null) response.writeHead(503).end();
      else this.#routes(request, response);
    };
    const server = identity === null ? createHttpServer(answer) : secureServer(identity, answer);
    server.maxConnections = connectionsMax().status;
    this.#servers.push(server);
    return await listenOn(server, place);
  }

  serve(handler: StatusHandler): void {
    this.#routes = statusListener(handler);
  }

  close(): void {
    for (const server of this.#servers) {
      server.close();
      server.closeAllConnections();
    }
  }
}

/** Creates an HTTPS server that uses a renewed certificate for new connections. */
function secureServer(identity: ServerIdentity, answer: RequestListener): Server {
  let shown = identity.options;
  const server = createHttpsServer({ ...shown, requestCert: false }, answer);
  server.on("connection", () => {
    const { options } = identity;
    if (options !== shown) server.setSecureContext(options);
    shown = options;
  });
  return server;
}
