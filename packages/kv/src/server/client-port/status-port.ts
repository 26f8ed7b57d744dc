import { createServer as createHttpServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { ServerIdentity } from "../../tls/server-identity.js";
import { connectionsMax } from "./connections-max.js";
import { listenOn, type Place } from "./listen.js";
import { type StatusHandler, statusListener } from "./status-handler.js";

/**
 * etcd's `--listen-metrics-urls`: `/metrics` and the health of the member, on addresses that need no
 * certificate of who asks.
 */
export class StatusPort {
  readonly #servers: Server[] = [];
  #routes: RequestListener | null = null;

  /** Resolves to the port; 503 until {@link serve}. Rejects with Node's error. */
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

/** A renewed certificate holds from the next connection on. */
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
