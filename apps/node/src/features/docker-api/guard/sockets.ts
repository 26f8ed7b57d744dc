// The sockets through which the wrappers of `flotilla migrate` reach the projects that have moved.
// Two of them have the owner, group and mode of Docker's socket, so the kernel admits the same users.
import { type FSWatcher, watch } from "node:fs";
import { chmod, mkdir, readFile, stat } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { basename, dirname, join, resolve } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import {
  findGroup,
  GUARD_ROUTE,
  GUARD_SOCKETS,
  readWrapper,
  type Wrapper,
  wrapperPaths,
} from "@flotilla/internal/docker-guard";
import { replaceFile } from "@flotilla/internal/node";
import { sendJson } from "../../../api/http-errors.js";
import type { FeatureContext, RunningParts } from "../../feature.js";
import type { DockerClient } from "../access/clients.js";
import type { DockerApi, Exchange } from "../endpoints/docker-api.js";
import { CONNECTIONS_MAX } from "../sockets/files.js";
import { MachineSocket } from "../sockets/machine-socket.js";
import { allowDockerUsers } from "./users.js";

/** Creates a server of Docker's API, which loads the endpoints at its first request. */
export type DockerServers = (
  answer: (api: DockerApi, exchange: Omit<Exchange, "caller">) => Promise<void>,
) => Server;

/** Serves the guard's sockets on a machine whose projects have moved from Docker. */
export class GuardSockets {
  readonly #context: FeatureContext;
  readonly #serverOf: DockerServers;
  readonly #api = Promise.withResolvers<RunningParts["api"]>();
  /** The first is only for root. */
  #sockets: readonly MachineSocket[] = [];
  #watcher: FSWatcher | undefined;
  #updated: Promise<void> = Promise.resolve();
  #failure: string | undefined;
  #isClosed = false;

  constructor(context: FeatureContext, serverOf: DockerServers) {
    this.#context = context;
    this.#serverOf = serverOf;
  }

  start({ api, router }: Pick<RunningParts, "api" | "router">): void {
    router.on(GUARD_ROUTE, async ({ response }) => {
      await this.update();
      sendJson(response, 200, null);
    });
    this.#api.resolve(api);
  }

  findings(): KnownFinding[] {
    const problem = this.#failure ?? this.#sockets.find((socket) => socket.problem)?.problem;
    if (problem === undefined) return [];
    const where = this.#context.config.name;
    const what = `docker commands cannot reach the moved projects through ${GUARD_SOCKETS}: ${problem}`;
    const hint = `remove the cause, and restart flotillad on ${where}`;
    return [{ severity: "warning", code: "docker-guard-missing", where, what, hint }];
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#updated;
    await this.#stopServing();
  }

  /** Binds or closes the sockets as the wrappers need them. Requests wait for {@link start}. Never rejects. */
  update(): Promise<void> {
    this.#updated = this.#updated.then(async () => {
      try {
        const wrapper = this.#isClosed ? undefined : await this.#wrapper();
        if (wrapper === undefined) return await this.#stopServing();
        if (this.#sockets.length === 0) await this.#serve(wrapper);
        await this.#copyAccess(wrapper);
        this.#failure = undefined;
      } catch (error) {
        this.#failure = messageOf(error);
      }
    });
    return this.#updated;
  }

  /** The wrappers are the record of what has moved. Those of another daemon do not count. */
  async #wrapper(): Promise<Wrapper | undefined> {
    const endpoint = `unix://${resolve(this.#context.directory.socket)}`;
    for (const path of wrapperPaths()) {
      const wrapper = await readWrapper(path);
      if (wrapper?.endpoint === endpoint && wrapper.sockets === GUARD_SOCKETS) return wrapper;
    }
    return undefined;
  }

  async #serve({ dockerSocket }: Wrapper): Promise<void> {
    await mkdir(GUARD_SOCKETS, { recursive: true });
    await chmod(GUARD_SOCKETS, 0o755);
    this.#watcher = watch(dirname(dockerSocket), { persistent: false }, (_, name) => {
      if (name === basename(dockerSocket)) void this.update();
    }).on("error", () => undefined);

    const servers = {
      "root.sock": this.#viewServer(undefined),
      "docker.sock": this.#viewServer(this.#context.machineId),
      "api.sock": this.#apiServer(),
    };
    this.#sockets = Object.entries(servers).map(
      ([name, server]) => new MachineSocket(join(GUARD_SOCKETS, name), server),
    );
  }

  #apiServer(): Server {
    const allow = allowDockerUsers(this.#context);
    // A request's body may stream for as long as a command runs.
    const server = createServer(
      { headersTimeout: 60_000, requestTimeout: 0 },
      async (request, response) => {
        const api = await this.#api.promise;
        // Each command of a wrapper starts with this request.
        if (request.url === "/flotilla/v1/cluster") await this.#publishCa();
        await api.handle(request, response, allow);
      },
    );
    return Object.assign(server, { maxConnections: CONNECTIONS_MAX });
  }

  #viewServer(machine: string | undefined): Server {
    // Docker showed these users every variable.
    const caller = (): DockerClient => ({ access: "control", seesAllVariables: true });
    return this.#serverOf(async (api, exchange) => {
      const [{ answerForBoth }, wrapper] = await Promise.all([
        import("./both-engines.js"),
        this.#wrapper(),
      ]);
      if (wrapper === undefined) exchange.response.destroy();
      else await answerForBoth(api, { ...exchange, caller }, { wrapper, machine });
    });
  }

  /** A wrapper finds the user's own context by the cluster's CA, which a rotation replaces. Never rejects. */
  async #publishCa(): Promise<void> {
    const ca = join(this.#context.directory.path, "pki/ca.crt");
    try {
      await replaceFile(join(GUARD_SOCKETS, "ca.crt"), await readFile(ca), { exactMode: 0o644 });
    } catch {
      // A cluster without the built-in CA issues no contexts.
    }
  }

  async #copyAccess(wrapper: Wrapper): Promise<void> {
    const { uid, gid, mode } = await accessToDocker(wrapper);
    for (const socket of this.#sockets.slice(1)) await socket.share(uid, gid, mode);
  }

  async #stopServing(): Promise<void> {
    this.#watcher?.close();
    await Promise.all(this.#sockets.map((socket) => socket.close()));
    this.#sockets = [];
  }
}

/** While Docker has no socket, as after its removal, the group of the time of the move counts. */
async function accessToDocker({
  dockerSocket,
  dockerGroup,
}: Wrapper): Promise<{ uid: number; gid: number; mode: number }> {
  const onlyRoot = { uid: 0, gid: 0, mode: 0o600 };
  const isReachable = (await stat(dirname(dockerSocket))).mode & 0o001;
  if (!isReachable) return onlyRoot;
  const stats = await stat(dockerSocket).catch(() => undefined);
  if (stats !== undefined) return { uid: stats.uid, gid: stats.gid, mode: stats.mode & 0o666 };
  const group = dockerGroup === "" ? undefined : await findGroup(dockerGroup);
  return group ? { uid: 0, gid: group.gid, mode: 0o660 } : onlyRoot;
}
