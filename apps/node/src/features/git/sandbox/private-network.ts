import { randomBytes } from "node:crypto";
import type { PrivateNetwork } from "@flotilla/image/build";
import type { Names } from "../../names/index.js";
import type { Network } from "../../network/index.js";

/**
 * The network namespace for the URLs of limited callers. Like their containers, it reaches only DNS and hosts
 * outside the cluster. It is kept between polls, because creating it costs more than a poll.
 */
export class OutsideNetwork {
  // If the daemon dies, the next one releases the attachment, because no unit has this name.
  readonly #name = `git-${randomBytes(8).toString("hex")}.service`;
  readonly #network: Network;
  readonly #names: Names;
  #attached: Promise<PrivateNetwork> | undefined;

  constructor(network: Network, names: Names) {
    this.#network = network;
    this.#names = names;
  }

  /** Returns the namespace, or undefined if this machine has no container networks. */
  get(): Promise<PrivateNetwork> | undefined {
    const { machine } = this.#network;
    const request = { name: this.#name, networks: [], localOnly: true, outsideOnly: true };
    this.#attached ??= machine?.attach(request).then(
      async (attached) => {
        await this.#names.flush();
        return attached;
      },
      (error: unknown) => {
        this.#attached = undefined;
        throw error;
      },
    );
    return this.#attached;
  }

  /** Removes the namespace, if there is one. Never rejects: the network's periodic repair removes what is left. */
  async release(): Promise<void> {
    const attached = this.#attached;
    this.#attached = undefined;
    await attached?.then(() => this.#network.machine?.detach(this.#name)).catch(() => undefined);
  }
}
