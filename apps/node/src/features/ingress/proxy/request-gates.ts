import { once } from "node:events";
import { rm } from "node:fs/promises";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { makeReadable } from "./backend-files.js";

/** The most requests that wait for one route. Further ones are refused. */
const WAITING_MAX = 1_024;

/**
 * Tells Caddy how long to keep the requests of routes whose backend is being replaced.
 *
 * Such a route has a gate: a Unix socket with the name of its folder in `BackendFiles`. Caddy connects
 * to it for each request that finds no backend, and looks again once that connection has ended. Nothing
 * is answered on it, so a missing gate, a full one and a dead daemon all end the wait in the same way.
 */
export class RequestGates {
  readonly #directory: string;
  readonly #waitingMax: number;
  readonly #gates = new Map<string, Gate>();

  constructor(directory: string, waitingMax: number = WAITING_MAX) {
    this.#waitingMax = waitingMax;
    this.#directory = directory;
  }

  /** Makes the requests of these folders wait. Call it before their backends are removed. */
  async add(folders: ReadonlySet<string>): Promise<void> {
    for (const folder of folders) {
      if (this.#gates.has(folder)) continue;
      await makeReadable(this.#directory);
      this.#gates.set(folder, await listen(join(this.#directory, folder), this.#waitingMax));
    }
  }

  /** Releases the requests of all other folders. Call it after their backends were written. */
  keepOnly(folders: ReadonlySet<string>): void {
    for (const [folder, { server, waiting }] of this.#gates) {
      if (folders.has(folder)) continue;
      this.#gates.delete(folder);
      server.close();
      for (const socket of waiting) socket.destroy();
    }
  }

  /** Ends the wait of a folder's present requests, which then find no backend. Later ones still wait. */
  refuseWaiting(folder: string): void {
    for (const socket of this.#gates.get(folder)?.waiting ?? []) socket.destroy();
  }

  /** Releases all requests. */
  releaseAll(): void {
    this.keepOnly(new Set());
  }
}

interface Gate {
  readonly server: Server;
  readonly waiting: ReadonlySet<Socket>;
}

async function listen(path: string, waitingMax: number): Promise<Gate> {
  const waiting = new Set<Socket>();
  const server = createServer((socket) => {
    waiting.add(socket);
    socket.on("close", () => waiting.delete(socket));
    socket.on("error", () => undefined);
    // Only a socket that is read notices that Caddy's client has given up.
    socket.resume();
  });
  server.maxConnections = waitingMax;

  // A daemon that was killed has left its socket behind.
  await rm(path, { force: true });
  // Caddy's user is allocated when it starts.
  server.listen({ path, writableAll: true, backlog: waitingMax });
  await once(server, "listening");
  // A failed accept refuses one request.
  server.on("error", () => undefined);
  return { server, waiting };
}
