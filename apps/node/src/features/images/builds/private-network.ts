import { randomBytes } from "node:crypto";
import type { PrivateNetwork } from "@flotilla/image/build";
import { streamJob } from "../../../api/job-stream.js";
import type { Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { Names } from "../../names/index.js";
import type { Network } from "../../network/index.js";

/** A build that may ask for its network. */
interface RunningBuild {
  readonly bridged: boolean;
  readonly signal: AbortSignal | undefined;
  connection?: Promise<PrivateNetwork | null>;
}

/**
 * The network namespaces of this machine's builds. One reaches only DNS and hosts outside the cluster.
 * If its build is `bridged`, it also reaches the machines and their published ports, as a container does.
 * It is created for the first RUN step that the cache lacks, so other builds leave the network alone.
 */
export class PrivateNetworks {
  readonly #network: Network;
  readonly #names: Names;
  readonly #builds = new Map<string, RunningBuild>();

  constructor(network: Network, names: Names) {
    this.#network = network;
    this.#names = names;
  }

  /** Runs `build` with the name by which the image service can ask for its network. */
  async during<T>(
    options: Pick<RunningBuild, "bridged" | "signal">,
    build: (name: string) => Promise<T>,
  ): Promise<T> {
    // If the daemon dies, the next one releases the attachment, because no unit has this name.
    const name = `build-${randomBytes(8).toString("hex")}.service`;
    const running: RunningBuild = { ...options };
    this.#builds.set(name, running);
    try {
      return await build(name);
    } finally {
      this.#builds.delete(name);
      if (running.connection !== undefined) {
        await running.connection.catch(() => undefined);
        // The network's periodic repair removes a link that this leaves behind.
        await this.#network.machine?.detach(name).catch(() => undefined);
      }
    }
  }

  /** Adds the route that gives the image service a build's network, or null if it can have none. */
  addRoute(router: Router): void {
    router.on("POST /flotilla/v1/local/images/build-networks/:name", ({ parameters, response }) =>
      streamJob(response, async () => {
        const name = parameters["name"] ?? "";
        const running = this.#builds.get(name);
        if (running === undefined) throw new NodeError("not-found", "the build has ended");
        running.connection ??= this.#connect(name, running);
        return running.connection;
      }),
    );
  }

  async #connect(name: string, { bridged, signal }: RunningBuild): Promise<PrivateNetwork | null> {
    const { machine } = this.#network;
    if (machine === undefined) {
      if (bridged) return null;
      throw new NodeError("failed", "cannot build on a private network: this machine has none", {
        hint: "run flotilla doctor",
      });
    }
    const reach = { networks: [], localOnly: true, outsideOnly: !bridged };
    const attached = await machine.attach({ name, ...reach, ...(signal && { signal }) });
    await this.#names.flush();
    const { namespacePath, address, dnsServers } = attached;
    return { namespacePath, address, dnsServers };
  }
}
