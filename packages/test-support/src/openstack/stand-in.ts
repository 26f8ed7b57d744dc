import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { Compute } from "./compute.js";
import { fault, ok, type Reply, type Request } from "./http.js";
import { Identity, UNAUTHORIZED, validateAt } from "./identity.js";
import { Inventory } from "./inventory.js";

const VERSIONS = { compute: "v2.1", image: "v2", network: "v2.0" } as const;

/** The options of {@link OpenStackStandIn.start}. */
export interface StandInOptions {
  /** The `/v3` URL of a real Keystone, which then validates all tokens. */
  readonly keystone?: string;
  readonly tls?: ServerOptions;
}

/** Replaces a response. `proceed` handles the request as usual, and `drop` resets the connection. */
export type Interceptor = (proceed: () => Promise<Reply>) => Reply | Promise<Reply | "drop">;

/**
 * An OpenStack cloud on loopback: Nova's servers with projects and quotas, lookups in Glance and
 * Neutron, and Keystone's tokens. Its {@link Compute.hypervisor} decides what a server runs.
 */
export class OpenStackStandIn implements AsyncDisposable {
  readonly identity: Identity = new Identity();
  readonly inventory: Inventory = new Inventory();
  readonly compute: Compute = new Compute(this.inventory);
  /** All requests so far, as `METHOD /path?query`. */
  readonly requests: string[] = [];
  readonly #options: StandInOptions;
  readonly #server: Server;
  readonly #interceptors: { pattern: RegExp; interceptor: Interceptor }[] = [];

  private constructor(options: StandInOptions) {
    this.#options = options;
    this.#server = options.tls ? createTlsServer(options.tls) : createServer();
    this.#server.on("request", (request, response) => void this.#serve(request, response));
  }

  static async start(options: StandInOptions = {}): Promise<OpenStackStandIn> {
    const cloud = new OpenStackStandIn(options);
    await once(cloud.#server.listen(0, "127.0.0.1"), "listening");
    cloud.identity.endpoints = ["compute/v2.1", "image", "network"].map((path) => ({
      type: path.split("/")[0]!,
      region: "RegionOne",
      interface: "public",
      url: `${cloud.url}/${path}`,
    }));
    return cloud;
  }

  get url(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `${this.#options.tls ? "https" : "http"}://127.0.0.1:${port}`;
  }

  get authUrl(): string {
    return this.#options.keystone ?? `${this.url}/identity/v3`;
  }

  /** Intercepts the next request whose line in {@link requests} matches. */
  interceptOnce(pattern: RegExp, interceptor: Interceptor): void {
    this.#interceptors.push({ pattern, interceptor });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections();
    await this.compute.clear();
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = "", url = "", headers } = incoming;
    const line = `${method} ${url}`;
    this.requests.push(line);
    let reply: Reply | "drop";
    try {
      const body = JSON.parse((await text(incoming)) || "null");
      const proceed = () => this.#route({ method, url: new URL(url, this.url), headers, body });
      const index = this.#interceptors.findIndex(({ pattern }) => pattern.test(line));
      const [found] = index === -1 ? [] : this.#interceptors.splice(index, 1);
      reply = await (found ? found.interceptor(proceed) : proceed());
    } catch (error) {
      reply = fault(500, String(error));
    }
    if (reply === "drop") return void response.destroy();
    response.writeHead(reply.status, {
      "content-type": "application/json",
      "x-openstack-request-id": `req-${randomUUID()}`,
      ...reply.headers,
    });
    response.end(JSON.stringify(reply.body));
  }

  async #route(request: Request): Promise<Reply> {
    // Older catalogs put the project's ID after Nova's version.
    const path = request.url.pathname.replace(/\/$/, "").replace(/(?<=v2\.1)\/[\da-f]{32}/, "");
    const notFound = fault(404, "The resource could not be found.");
    if (path.startsWith("/identity")) {
      return this.identity.handle(request, path.slice("/identity".length)) ?? notFound;
    }
    const versions = this.#versionDocument(path);
    if (versions !== undefined) return ok(versions);

    const token = String(request.headers["x-auth-token"]);
    const { keystone } = this.#options;
    const caller = keystone ? await validateAt(keystone, token) : this.identity.validate(token);
    if (caller === undefined) return UNAUTHORIZED;
    const reply = path.startsWith("/compute/v2.1/")
      ? this.compute.handle(request, path.slice("/compute/v2.1".length), caller)
      : undefined;
    if (reply !== undefined || request.method !== "GET") return reply ?? notFound;
    return this.inventory.handle(request, path, caller) ?? notFound;
  }

  #versionDocument(path: string): unknown {
    for (const [service, id] of Object.entries(VERSIONS)) {
      const version = {
        id: service === "image" ? "v2.9" : id,
        status: "CURRENT",
        links: [{ rel: "self", href: `${this.url}/${service}/${id}/` }],
        ...(service === "compute" && {
          min_version: "2.1",
          version: `2.${this.compute.microversion}`,
        }),
      };
      if (path === `/${service}`) return { versions: [version] };
      if (path === `/${service}/${id}`) return { version };
    }
    return undefined;
  }
}
