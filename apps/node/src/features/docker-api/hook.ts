import { existsSync } from "node:fs";
import { link, readdir, rm } from "node:fs/promises";
import type { Server } from "node:http";
import { basename, join, resolve } from "node:path";
import { dockerId } from "@flotilla/client/internal/docker";
import { messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import type {
  LocalSupervisor,
  PreparationHook,
  PreparationRequest,
  Prepared,
} from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { unitStatus } from "../../agent/host/unit-status.js";
import { NodeError } from "../../errors.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { unitHash } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { type AccessSource, clientOf, type DockerClient } from "./access/clients.js";
import {
  accessOf,
  type ContainerFile,
  mayMountSocket,
  mountsSocket,
  socketMountOf,
} from "./access/mount.js";
import { settingOf } from "./records.js";
import { ContainerSocket } from "./sockets/container-socket.js";

type NamedFile = ContainerFile & { readonly name: string };

/** The dependencies of {@link SocketHook}. */
export interface SocketHookOptions
  extends AccessSource,
    Pick<FeatureContext, "directory" | "machineId" | "log"> {
  /** Returns a server of Docker's API for one caller. It asks for the caller at each request. */
  readonly serverFor: (client: () => DockerClient) => Server;
  /** Tells whether a real Docker listens at a path of this machine. */
  readonly isDockerAt: (path: string) => Promise<boolean>;
}

/** Gives each container that mounts Docker's socket one of its own, which identifies it. */
export class SocketHook implements PreparationHook {
  readonly name = "docker-socket";
  readonly #options: SocketHookOptions;
  /** Has a directory for each socket. Every release derives its name from the unit's file alone. */
  readonly #root: string;
  /** Has the hard links that containers mount. */
  readonly #links: string;
  readonly #sockets = new Map<string, ContainerSocket>();
  #supervisor: LocalSupervisor | undefined;

  constructor(options: SocketHookOptions) {
    this.#options = options;
    this.#root = resolve(options.directory.path, "docker/containers");
    this.#links = resolve(options.directory.path, "docker/links");
  }

  applies(model: UnitModel): boolean {
    return mountsSocket(model);
  }

  async prepare(request: PreparationRequest): Promise<Prepared | undefined> {
    const { view, machineId, isDockerAt } = this.#options;
    const { binds = [] } = socketMountOf(request) ?? {};
    const mounting = (source: string): Prepared => ({
      replacements: binds.map((bind) => ({ ...bind, source })),
    });
    if (request.filesOnly) return mounting("/dev/null");
    if (accessOf(request, settingOf(view), machineId) === "host") {
      for (const { source } of binds) if (!(await isDockerAt(source))) throw noDocker(source);
      return undefined;
    }
    const directory = this.#directoryOf(request);
    await this.#remove(directory);
    await makeDirectories(directory, 0o700);
    const socket = await this.#serve(request, directory);
    await socket.startRelay(request.signal).catch((cause: unknown) => {
      throw new NodeError("failed", `cannot provide Docker's socket: ${messageOf(cause)}`, {
        cause,
      });
    });
    return mounting(await this.#linkUnderId(request, socket));
  }

  /** A running container keeps the socket that it has, whatever the cluster's setting is now. */
  async adopt(request: PreparationRequest): Promise<undefined> {
    const directory = this.#directoryOf(request);
    if (existsSync(directory)) await this.#serve(request, directory);
    this.#notePid(request.name);
    return undefined;
  }

  async release(name: string): Promise<void> {
    const socket = this.#sockets.get(name);
    if (socket === undefined) return;
    this.#sockets.delete(name);
    socket.close();
    await this.#remove(socket.directory);
  }

  /** Follows the containers' processes, and deletes the directories that a reboot has left. */
  async start(supervisor: LocalSupervisor): Promise<void> {
    this.#supervisor = supervisor;
    supervisor.onChange(({ name }) => this.#notePid(name));
    for (const name of this.#sockets.keys()) this.#notePid(name);
    for (const id of await readdir(this.#root).catch(() => [])) {
      const directory = join(this.#root, id);
      if (!this.#isInUse(directory, supervisor)) await this.#remove(directory);
    }
  }

  /** Returns the running containers whose relay has died. */
  async broken(): Promise<string[]> {
    const names: string[] = [];
    for (const [name, socket] of this.#sockets) {
      const isRunning = this.#supervisor && unitStatus(this.#supervisor, name)?.mainPid;
      if (isRunning && !(await socket.isAlive())) names.push(name);
    }
    return names;
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
  }

  /** The adoption of a loaded unit may not have reached this hook yet. */
  #isInUse(directory: string, supervisor: LocalSupervisor): boolean {
    return supervisor.list().some(({ name }) => {
      const content = supervisor.content(name) ?? "";
      const model = mayMountSocket(content) && parseUnit(name, content).model;
      return model && this.#directoryOf({ name, model, content }) === directory;
    });
  }

  #idOf({ name, model, content }: NamedFile, generation?: number): string {
    const unit = { name, hash: unitHash(content), generation, global: model.fleet.global };
    return dockerId({ unit, state: { machine: this.#options.machineId } });
  }

  #directoryOf(file: NamedFile): string {
    return join(this.#root, this.#idOf(file));
  }

  /** The name is shortened, so that no program takes it for an ID. */
  #linksOf(directory: string): string {
    return join(this.#links, basename(directory).slice(0, 32));
  }

  /** Returns the path to mount. Programs find their own ID as `containers/ID/` in /proc/self/mountinfo. */
  async #linkUnderId(file: NamedFile, { directory, source }: ContainerSocket): Promise<string> {
    const generation = this.#options.view.units.get(file.name)?.value.generation;
    const parent = join(this.#linksOf(directory), "containers", this.#idOf(file, generation));
    const path = join(parent, basename(source));
    await makeDirectories(parent, 0o700);
    await link(source, path);
    return path;
  }

  async #remove(directory: string): Promise<void> {
    await rm(this.#linksOf(directory), { recursive: true, force: true });
    await rm(directory, { recursive: true, force: true });
  }

  async #serve({ name, model, content }: PreparationRequest, directory: string) {
    const { machineId: machine, serverFor } = this.#options;
    const { access = "read" } = socketMountOf({ model, content }) ?? {};
    const holder = { model, content, hash: unitHash(content), access, machine };
    // Grants change, and a worker learns the owners of units only when its socket is used.
    const current = (): DockerClient => clientOf(holder, this.#options);
    const socket = new ContainerSocket(directory, serverFor(current));
    this.#sockets.get(name)?.close();
    this.#sockets.set(name, socket);
    await socket.listen();
    return socket;
  }

  #notePid(name: string): void {
    const socket = this.#sockets.get(name);
    if (socket === undefined || this.#supervisor === undefined) return;
    try {
      socket.keepFor(unitStatus(this.#supervisor, name)?.mainPid ?? 0);
    } catch (error) {
      const reason = messageOf(error);
      this.#options.log.warn({ unit: name, reason }, "its Docker socket may not survive a restart");
    }
  }
}

function noDocker(path: string): NodeError {
  return new NodeError("failed", `cannot mount ${path}: no Docker runs on this machine`, {
    hint: "start Docker, or switch to Flotilla's socket with flotilla docker socket --use flotilla",
  });
}
