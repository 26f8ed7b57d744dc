import { once } from "node:events";
import { request as httpRequest, IncomingMessage, type Server } from "node:http";
import { type Duplex, duplexPair, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { ClientError } from "@flotilla/client";
import type { ExecCall } from "@flotilla/dashboard";

/**
 * A request that upgrades its connection only to a WebSocket below /ui/. Once a server has an
 * `upgrade` listener, Node would also give it the API requests that merely offer HTTP/2.
 */
export class ShellAwareRequest extends IncomingMessage {
  /** The base class sets `upgrade` before a private field would exist. */
  declare private offersUpgrade: boolean | null;

  get upgrade(): boolean {
    const isShell = this.method === "GET" && this.url?.startsWith("/ui/") === true;
    return this.offersUpgrade === true && (isShell || this.method === "CONNECT");
  }

  set upgrade(value: boolean | null) {
    this.offersUpgrade = value;
  }
}

/**
 * Serves the dashboard's shells. Each becomes an ordinary `exec` request with the page's token, so
 * the API's rules for roles, projects, auditing and revocation apply to it unchanged.
 */
export class BrowserShells {
  readonly #api: Server;
  readonly #sockets = new Set<Duplex>();

  /** `api` answers requests as the TCP listener does. It need not listen. */
  constructor(api: Server) {
    this.#api = api;
  }

  /** Handles a listener's `upgrade` event. See `serveShell` for `publicOrigin`. */
  async accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    publicOrigin?: string,
  ): Promise<void> {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    socket.on("error", () => socket.destroy());
    const { remoteAddress } = request.socket;
    const { serveShell } = await import("@flotilla/dashboard");
    await serveShell(
      request,
      socket,
      head,
      (call) => this.#exec(call, remoteAddress),
      publicOrigin,
    );
  }

  /** Ends all shells. */
  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async #exec(call: ExecCall, remoteAddress: string | undefined): Promise<Readable> {
    const { token, path, body, following, signal } = call;
    const request = httpRequest({
      method: "POST",
      path,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/x-ndjson" },
      createConnection: () => this.#connect(remoteAddress),
      signal,
    });
    // A later error also ends the response.
    request.on("error", () => {});
    request.write(lineOf(body));

    const [response] = (await once(request, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) {
      throw ClientError.ofAnswer(response.statusCode ?? 502, await text(response));
    }
    pipeline(Readable.from(following).map(lineOf), request).catch(() => {});
    return response;
  }

  /** Returns a connection in memory. The API sees the browser's address, but no client certificate. */
  #connect(remoteAddress: string | undefined): Duplex {
    const [client, server] = duplexPair();
    client.once("close", () => server.destroy());
    server.once("close", () => client.destroy());
    this.#api.emit("connection", Object.assign(server, { remoteAddress, setKeepAlive() {} }));
    return client;
  }
}

function lineOf(value: unknown): string {
  return `${JSON.stringify(value)}\n`;
}
