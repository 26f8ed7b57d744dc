import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type {
  CopyFromQuery,
  CopyToQuery,
  MachineQuery,
  PortQuery,
  ProcessInfo,
} from "./api/containers.js";
import type { ExecInput } from "./api/exec.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";
import { readOutcome } from "./images.js";
import { pathOf } from "./path.js";

/** A stopped container's machine may first have to fetch its image. */
const MOUNT_MS = 600_000;

/**
 * Calls for a container's processes and files.
 *
 * @example
 * ```ts
 * const archive = await cluster.containers.copyFrom("db@1.service", { path: "/var/lib/db" });
 * await pipeline(archive, createWriteStream("db.tar"));
 * ```
 */
export class ContainerClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns a path as a tar archive. The stream fails if the archive is incomplete. */
  copyFrom(
    name: string,
    { signal, ...query }: CopyFromQuery & CallOptions,
  ): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/units/:name/archive", { name }, query);
    return this.#connection.open({
      method: "GET",
      path,
      signal,
      timeoutMs: MOUNT_MS,
      isBulk: true,
    });
  }

  /** Extracts a tar archive in the container. */
  async copyTo(
    name: string,
    upload: AsyncIterable<Uint8Array>,
    { signal, ...query }: CopyToQuery & CallOptions,
  ): Promise<void> {
    const path = pathOf("PUT /flotilla/v1/units/:name/archive", { name }, query);
    await readOutcome(await this.#connection.open({ method: "PUT", path, signal, upload }));
  }

  /**
   * Connects to a TCP port of a running container, and returns the bytes that it sends. `upload` is
   * read only once the connection exists, and its end closes that direction.
   */
  async connect(
    name: string,
    upload: AsyncIterable<Uint8Array>,
    { signal, ...query }: PortQuery & CallOptions,
  ): Promise<IncomingMessage> {
    const path = pathOf("POST /flotilla/v1/units/:name/port", { name }, query);
    const response = await this.#connection.open({ method: "POST", path, signal, upload });
    watchPeer(response.socket);
    return response;
  }

  /** Lists the processes of a container. */
  processes(name: string, options?: MachineQuery & CallOptions): Promise<ProcessInfo[]> {
    return call(this.#connection, "GET /flotilla/v1/units/:name/processes", inputOf(name, options));
  }

  /** Sends a signal such as `SIGHUP` to the main process. Rejects with `not-launched` if there is none. */
  async kill(name: string, signal: string, options?: MachineQuery & CallOptions): Promise<void> {
    const input = { ...inputOf(name, options), body: { signal } };
    await call(this.#connection, "POST /flotilla/v1/units/:name/signal", input);
  }

  /** Sets how long the next stop waits before it kills the container. */
  async setStopTimeout(
    name: string,
    timeoutMs: number,
    options?: MachineQuery & CallOptions,
  ): Promise<void> {
    const input = { ...inputOf(name, options), body: { timeoutMs } };
    await call(this.#connection, "PUT /flotilla/v1/units/:name/stop-timeout", input);
  }

  /** Feeds an interactive run. Resolves when the input has ended or the container has exited. */
  async input(
    name: string,
    following: AsyncIterable<ExecInput>,
    { signal }: CallOptions = {},
  ): Promise<void> {
    const path = pathOf("POST /flotilla/v1/units/:name/input", { name });
    const request = { method: "POST", path, body: {}, following, signal };
    await readOutcome(await this.#connection.open(request));
  }
}

/**
 * Prepares a socket to carry another connection, which may be idle for hours: small writes are sent
 * at once, and a dead peer is noticed within about 15 s.
 *
 * @example
 * ```ts
 * watchPeer(response.socket);
 * ```
 */
export function watchPeer(socket: Socket): void {
  socket.setNoDelay().setKeepAlive(true, 5_000);
}

function inputOf(name: string, { machine, ...options }: MachineQuery & CallOptions = {}) {
  return { ...options, parameters: { name }, query: { machine } };
}
