import { randomUUID } from "node:crypto";
import { refusalOf } from "./create-checks.js";
import { type Caller, fault, ok, page, type Reply, type Request } from "./http.js";
import type { Inventory } from "./inventory.js";

const VM_STATES: Readonly<Record<string, string>> = { BUILD: "building", SHUTOFF: "stopped" };

/** A server of the stand-in. Tests may change its state. */
export interface StandInServer extends Caller {
  readonly id: string;
  readonly created: string;
  /** The `server` object of the request that created it. */
  readonly request: Request["body"];
  readonly userData: string;
  name: string;
  metadata: Record<string, string>;
  status: string;
  taskState: string | null;
  fault?: string;
  address?: string;
  isLocked?: boolean;
  isInDownCell?: boolean;
}

/** Runs the stand-in's servers. */
export interface Hypervisor {
  /** Powers a server on, and returns its address. A rejection puts the server in ERROR. */
  boot(server: StandInServer): Promise<string>;
  /** Is called once for each server, after `boot` has settled. */
  destroy(server: StandInServer): Promise<void>;
}

/** Nova's servers API, as of microversion 2.1, with the down cells of 2.69. */
export class Compute {
  /** Newest first, which is the order of Nova's listings. */
  readonly servers: StandInServer[] = [];
  /** The number of servers that each project may have. */
  quota = 10;
  /** The minor number of the newest microversion. */
  microversion = 69;
  hypervisor: Hypervisor = { boot: async () => "192.0.2.1", destroy: async () => {} };
  readonly #inventory: Inventory;
  readonly #work = new Map<StandInServer, Promise<void>>();

  constructor(inventory: Inventory) {
    this.#inventory = inventory;
  }

  handle(request: Request, path: string, caller: Caller): Reply | undefined {
    const version = Number(
      /2\.(\d+)/.exec(`${request.headers["openstack-api-version"]}`)?.[1] ?? 1,
    );
    if (version > this.microversion) return fault(406, `Version 2.${version} is not supported.`);
    const own = this.servers.filter(({ projectId }) => projectId === caller.projectId);
    if (path === "/servers" && request.method === "POST") return this.#create(request, caller, own);
    if (/^\/servers(\/detail)?$/.test(path)) return this.#list(request, own, version);

    const id = /^\/servers\/([^/]+)$/.exec(path)?.[1];
    if (id === undefined) return undefined;
    const server = own.find((each) => each.id === id);
    if (server === undefined) return fault(404, `Instance ${id} could not be found.`);
    if (server.isInDownCell) return fault(500, "Unexpected API Error.");
    if (request.method === "GET") return ok({ server: this.#view(server) });
    if (request.method !== "DELETE") return undefined;
    if (server.isLocked) return fault(409, `Instance ${id} is locked`);
    void this.#delete(server);
    return { status: 204 };
  }

  /** Deletes all servers, and waits for the hypervisor. */
  async clear(): Promise<void> {
    await Promise.all(this.servers.map((server) => this.#delete(server)));
  }

  #list({ url }: Request, own: StandInServer[], version: number): Reply {
    const name = new RegExp(url.searchParams.get("name") ?? "");
    const shown = own.filter((server) => !server.isInDownCell && name.test(server.name));
    const down = version >= 69 && url.search === "" ? own.filter((each) => each.isInDownCell) : [];
    // Nova lists a server that found no host without its fault.
    const views = [
      ...down.map(({ id, projectId }) => ({ id, status: "UNKNOWN", tenant_id: projectId })),
      ...shown.map((server) =>
        url.pathname.endsWith("/detail")
          ? { ...this.#view(server), fault: undefined }
          : { id: server.id, name: server.name },
      ),
    ];
    return page("servers", views, url, this.#inventory.pageSize);
  }

  #create({ body, url }: Request, caller: Caller, own: StandInServer[]): Reply {
    const refusal = refusalOf(body.server, this.#inventory, caller);
    if (refusal !== undefined) return refusal;
    if (own.length >= this.quota) {
      const usage = `already used ${own.length} of ${this.quota} instances`;
      return fault(403, `Quota exceeded for instances: Requested 1, but ${usage}`);
    }
    const server: StandInServer = {
      id: randomUUID(),
      userId: caller.userId,
      projectId: caller.projectId,
      created: new Date().toISOString().replace(/\.\d+/, ""),
      request: body.server,
      userData: Buffer.from(body.server.user_data ?? "", "base64").toString(),
      name: body.server.name,
      metadata: { ...body.server.metadata },
      status: "BUILD",
      taskState: "spawning",
    };
    this.servers.unshift(server);
    this.#work.set(server, this.#boot(server));
    const location = `${url.href}/${server.id}`;
    const links = [{ rel: "self", href: location }];
    return { status: 202, headers: { location }, body: { server: { id: server.id, links } } };
  }

  async #boot(server: StandInServer): Promise<void> {
    try {
      server.address = await this.hypervisor.boot(server);
      server.status = "ACTIVE";
    } catch (error) {
      server.status = "ERROR";
      server.fault = (error as Error).message;
    }
    if (server.taskState === "spawning") server.taskState = null;
  }

  #delete(server: StandInServer): Promise<void> {
    const previous = this.#work.get(server)!;
    if (server.taskState === "deleting") return previous;
    server.taskState = "deleting";
    const done = previous.then(async () => {
      await this.hypervisor.destroy(server);
      this.servers.splice(this.servers.indexOf(server), 1);
      this.#work.delete(server);
    });
    this.#work.set(server, done);
    return done;
  }

  #view(server: StandInServer): { readonly id: string } & Record<string, unknown> {
    const { request, status, address, created } = server;
    return {
      id: server.id,
      name: server.name,
      status,
      metadata: server.metadata,
      tenant_id: server.projectId,
      user_id: server.userId,
      created,
      updated: created,
      flavor: { id: request.flavorRef },
      image: { id: request.imageRef },
      key_name: request.key_name ?? null,
      config_drive: request.config_drive ? "True" : "",
      addresses: address === undefined ? {} : { private: [{ version: 4, addr: address }] },
      links: [],
      "OS-EXT-AZ:availability_zone": request.availability_zone ?? "nova",
      "OS-EXT-STS:task_state": server.taskState,
      "OS-EXT-STS:vm_state": VM_STATES[status] ?? status.toLowerCase(),
      "OS-EXT-STS:power_state": status === "ACTIVE" ? 1 : 0,
      ...(status === "ERROR" && { fault: { code: 500, created, message: server.fault ?? "" } }),
    };
  }
}
