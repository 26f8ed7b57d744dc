// The test's end of projects/writer. It sends rows to every container that connects.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Server, Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { NetworkCluster } from "../network/cluster.js";
import type { Row, Service } from "./model.js";

const ROW_INTERVAL_MS = 300;
/** A connection that is silent for so long is closed. A live container then connects again. */
const SILENCE_MS = 10_000;

/** Listens in the client's network, and hands the socket to the test's process. */
const LISTEN = `const server = require("net").createServer().listen(7000, "0.0.0.0", () =>
  process.send("", server, () => process.exit()));`;

/** A connection from a container. */
export interface Writer {
  readonly version: number;
  readonly machine: string;
  /** When the container first connected. A restart changes it. */
  readonly since: number;
  /** When the newest row that it has acknowledged was sent. */
  wroteAt: number;
  /** Returns the line that answers a request. Rejects if the connection ends. */
  ask(request: string): Promise<string>;
}

export class Writers implements Disposable {
  readonly #cluster: NetworkCluster;
  readonly #services: readonly Service[];
  readonly #newest = new Map<Service, Writer>();
  readonly #firstSeen = new Map<string, number>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #rows = 0;

  constructor(cluster: NetworkCluster, services: readonly Service[]) {
    this.#cluster = cluster;
    this.#services = services;
  }

  async listen(): Promise<void> {
    const [command, ...args] = [...this.#cluster.client.enter, process.execPath, "-e", LISTEN];
    const child = spawn(command, args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    [, this.#server] = await once(child, "message");
    this.#server.on("connection", (socket) => {
      this.#sockets.add(socket.setNoDelay().setTimeout(SILENCE_MS, () => socket.destroy()));
      // Faults break connections all the time.
      void this.#serve(socket)
        .catch(() => undefined)
        .finally(() => this.#sockets.delete(socket.destroy()));
    });
  }

  /** Returns the connection of a service that was made last. It may have ended. */
  of(service: Service): Writer | undefined {
    return this.#newest.get(service);
  }

  /** Writes one row with `append`, which tells whether it was synced, and adds it to the model. */
  async write(
    service: Service,
    { machine, since }: Pick<Writer, "machine" | "since">,
    append: (text: string) => Promise<boolean>,
  ): Promise<Row | undefined> {
    const [text, sentAt] = [`<${service.name}:${++this.#rows}>`, Date.now()];
    if (!(await append(text))) return undefined;
    const row = { text, sentAt, acknowledgedAt: Date.now(), machine, writerSince: since };
    for (const volume of service.volumes) volume.rows.push(row);
    return row;
  }

  async #serve(socket: Socket): Promise<void> {
    const input = createInterface({ input: socket.on("error", () => undefined) });
    socket.on("close", () => input.close());
    const lines = input[Symbol.asyncIterator]();
    const next = async (): Promise<string> => {
      const { done, value } = await lines.next();
      if (done) throw new Error("the container's connection has ended");
      return value;
    };
    // The machine masquerades its containers.
    const machine = this.#cluster.machines.find(({ ip }) => ip === socket.remoteAddress).name;
    const [name, version, run] = (await next()).split(" ");
    const service = this.#services.find((one) => one.name === name);
    if (!this.#firstSeen.has(run)) this.#firstSeen.set(run, Date.now());
    const ask = (request: string) => {
      socket.write(`${request}\n`);
      return next();
    };
    const since = this.#firstSeen.get(run);
    const writer = { version: Number(version), machine, since, wroteAt: 0, ask };
    this.#newest.set(service, writer);
    const append = async (text: string) => (await ask(`append ${text}`)) === "synced";
    for (; ; await sleep(ROW_INTERVAL_MS)) {
      writer.wroteAt = (await this.write(service, writer, append))?.sentAt ?? writer.wroteAt;
      service.machine = machine;
    }
  }

  [Symbol.dispose](): void {
    this.#server?.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
