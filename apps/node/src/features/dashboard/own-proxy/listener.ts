import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { DASHBOARD_PORT } from "@flotilla/network/internal";
import type { ApiServer } from "../../../api/api-server.js";
import { PassLoop } from "../../../pass-loop.js";
import { Serial } from "../../../serial.js";
import type { FeatureContext } from "../../feature.js";
import type { MachineNetwork } from "../../network/index.js";
import { ownProxyOf } from "../records.js";
import { EXTERNAL, hostsProxy } from "./units.js";

const RETRY_MS = 10_000;

/** The listener for one proxy on one gateway address. */
interface Binding {
  readonly gateway: string;
  readonly via: string;
  readonly server: Server;
  readonly sockets: Set<Socket>;
}

/**
 * Serves the API to the container of the user's own proxy, on the gateway of this machine's containers.
 * It needs no TLS, because the requests never leave the machine. The firewall lets no container use
 * another's address, so that address identifies the proxy. Each request still needs a token.
 */
export class ProxyListener {
  readonly #context: FeatureContext;
  readonly #network: MachineNetwork;
  readonly #port: number;
  /** A test of the port must not coincide with another one, or with its binding. */
  readonly #attempts = new Serial();
  #loop: PassLoop | undefined;
  #hasFailed = false;
  #gateway: string | undefined;
  #binding: Binding | undefined;

  constructor(context: FeatureContext, network: MachineNetwork, port: number = DASHBOARD_PORT) {
    this.#port = port;
    this.#context = context;
    this.#network = network;
    network.onGateway(async (gateway) => {
      this.#gateway = gateway;
      this.#loop?.wake();
    });
  }

  /** Listens whenever the dashboard is exposed via a unit. */
  start(api: Pick<ApiServer, "createPlainListener">): void {
    const { view, log } = this.#context;
    const loop = new PassLoop({
      task: "serve the dashboard to your proxy",
      pass: () => this.#attempts.run(() => this.#update(api)),
      intervalMs: RETRY_MS,
      log,
      rest: { when: () => true, until: [view] },
    });
    this.#loop = loop;
    view.onChange(() => {
      if (this.#wantedProxy() !== this.#binding?.via) loop.wake();
    });
    loop.wake();
  }

  /** Whether the last attempt to listen has failed. The log and `doctor` have the cause. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Tells whether another program listens on an upstream's address. False for that of another machine. */
  isTaken(upstream: string | undefined): Promise<boolean> {
    return this.#attempts.run(async () => {
      const gateway = this.#gateway;
      const isOwn = upstream?.startsWith(`http://${gateway}:`);
      if (!isOwn || this.#binding?.gateway === gateway) return false;

      const server = createServer((socket) => socket.destroy());
      try {
        await once(server.listen(this.#port, gateway), "listening");
        await once(server.close(), "close");
        return false;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === "EADDRINUSE";
      }
    });
  }

  /** Stops listening, and ends the proxy's connections. */
  async close(): Promise<void> {
    await this.#loop?.[Symbol.asyncDispose]();
    this.#unbind();
  }

  #wantedProxy(): string | undefined {
    const via = ownProxyOf(this.#context.view)?.via;
    return via === EXTERNAL ? undefined : via;
  }

  async #update(api: Pick<ApiServer, "createPlainListener">): Promise<void> {
    const [via, gateway] = [this.#wantedProxy(), this.#gateway];
    if (this.#binding?.via === via && this.#binding?.gateway === gateway) return;
    this.#unbind();
    if (via === undefined || gateway === undefined) {
      this.#hasFailed = false;
      return;
    }

    const server = api.createPlainListener();
    const sockets = new Set<Socket>();
    server.on("connection", (socket) => {
      if (!this.#isFrom(via, socket)) return void socket.destroy();
      sockets.add(socket);
      socket.once("close", () => sockets.delete(socket));
    });
    // A later error, such as a lack of file descriptors, must not crash the process.
    server.on("error", () => {});
    try {
      await once(server.listen(this.#port, gateway), "listening");
      this.#binding = { gateway, via, server, sockets };
    } finally {
      this.#hasFailed = this.#binding === undefined;
    }
  }

  #isFrom(via: string, { remoteAddress }: Socket): boolean {
    const sender = this.#network.local().find(({ address }) => address === remoteAddress);
    return sender !== undefined && hostsProxy(this.#context, via, sender.unit);
  }

  #unbind(): void {
    this.#binding?.server.close();
    for (const socket of this.#binding?.sockets ?? []) socket.destroy();
    this.#binding = undefined;
  }
}
