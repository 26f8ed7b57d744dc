import { BlockList } from "node:net";
import { NetworkIndex } from "./network-index.js";
import type { NetworkNames } from "./network-names.js";
import type { Client, NameTable } from "./table.js";

/** A new table shares its unchanged networks with the previous one, and so their indexes. */
const INDEXES = new WeakMap<NetworkNames, NetworkIndex>();
const NO_NAMES = new NetworkIndex({ instances: [], services: [] });

/** Returns the part of a lower-case name before a domain, if the name is in that. */
function withoutSuffix(name: string, domain: string): string[] {
  const suffix = `.${domain.toLowerCase().replace(/\.$/, "")}`;
  return name.endsWith(suffix) ? [name.slice(0, -suffix.length)] : [];
}

/** Looks up names for a container. It sees only the networks that it is on. */
export class Names {
  readonly #clients: ReadonlyMap<string, Client>;
  readonly #networks = new Map<string, NetworkIndex>();
  readonly #range = new BlockList();

  constructor({ clients, networks, range }: NameTable) {
    this.#clients = new Map(clients.map((client) => [client.address, client]));
    for (const network of networks) {
      const index = INDEXES.getOrInsertComputed(network, () => new NetworkIndex(network));
      this.#networks.set(network.name, index);
    }
    const [first, bits] = range?.split("/") ?? [];
    if (first !== undefined) this.#range.addSubnet(first, Number(bits));
  }

  /** Returns the container of this machine that has an address. */
  client(address: string): Client | undefined {
    return this.#clients.get(address);
  }

  /**
   * Returns the addresses of a lower-case name, or undefined if it is not a name on the client's
   * networks. If several networks have the name, the first in the unit file wins.
   */
  addresses(client: Client, asked: string): readonly string[] | undefined {
    const name = client.links.find(({ alias }) => alias === asked)?.service ?? asked;
    for (const network of client.networks) {
      const found = this.#on(network.name).addresses(client, network, name);
      if (found !== undefined) return found;
    }
    for (const network of client.networks) {
      const suffix = `.${network.name.toLowerCase()}`;
      if (!name.endsWith(suffix)) continue;
      const found = this.#on(network.name).addresses(
        client,
        network,
        name.slice(0, -suffix.length),
      );
      if (found) return found;
    }
    return undefined;
  }

  /**
   * Tells whether a lower-case name is that of a stopped container on the client's networks. A resolver that
   * gets no address tries the name again in each of its `search` domains, so those forms count too.
   */
  isStopped(client: Client, asked: string, search: readonly string[]): boolean {
    const names = [asked, ...search.flatMap((domain) => withoutSuffix(asked, domain))];
    return client.networks.some(({ name: network }) =>
      names
        .flatMap((name) => [name, ...withoutSuffix(name, network)])
        .some((name) => this.#on(network).hasContainer(name) && !this.addresses(client, name)),
    );
  }

  /** Returns `NAME.NETWORK` for the address of a container or service on the client's networks. */
  nameOf(client: Client, address: string): string | undefined {
    for (const network of client.networks) {
      const name = this.#on(network.name).nameOf(address);
      if (name !== undefined) return `${name}.${network.name}`;
    }
    return undefined;
  }

  isClusterAddress(address: string): boolean {
    return this.#range.check(address);
  }

  #on(network: string): NetworkIndex {
    return this.#networks.get(network) ?? NO_NAMES;
  }
}
