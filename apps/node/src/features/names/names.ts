import { BlockList } from "node:net";
import type { Client, Instance, NameTable } from "./table.js";

/** As in Docker Swarm, `tasks.web` lists the instances of `web`. */
const INSTANCES_PREFIX = "tasks.";

type Member = Pick<Instance, "address" | "networks">;

function ownAddress({ networks }: Member, network: string): string | undefined {
  return networks.find(({ name }) => name === network)?.own?.address;
}

/** Returns the part of a lower-case name before a domain, if the name is in that. */
function withoutSuffix(name: string, domain: string): string[] {
  const suffix = `.${domain.toLowerCase().replace(/\.$/, "")}`;
  return name.endsWith(suffix) ? [name.slice(0, -suffix.length)] : [];
}

/** Looks up names for a container. It sees only the networks that it is on. */
export class Names {
  readonly #clients: ReadonlyMap<string, Client>;
  readonly #services: ReadonlyMap<string, string>;
  readonly #expected: ReadonlyMap<string, string>;
  readonly #containers: ReadonlySet<string>;
  /** The keys of these three are `NETWORK/NAME` or `NETWORK/ADDRESS`. */
  readonly #byAlias = new Map<string, Instance[]>();
  readonly #byName = new Map<string, Instance[]>();
  readonly #nameByAddress = new Map<string, string>();
  readonly #range = new BlockList();

  constructor({ clients, instances, services, expected, containers, range }: NameTable) {
    this.#clients = new Map(clients.map((client) => [client.address, client]));
    this.#services = new Map(services);
    this.#expected = new Map(expected);
    this.#containers = new Set(containers);
    for (const [key, address] of services) {
      const [network, alias = ""] = key.split("/");
      this.#nameByAddress.set(`${network}/${address}`, alias);
    }
    for (const instance of instances) this.#index(instance);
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
      const found = this.#on(client, network, name);
      if (found !== undefined) return found;
    }
    for (const network of client.networks) {
      const suffix = `.${network.name.toLowerCase()}`;
      const found =
        name.endsWith(suffix) && this.#on(client, network, name.slice(0, -suffix.length));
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
        .some(
          (name) => this.#containers.has(`${network}/${name}`) && !this.addresses(client, name),
        ),
    );
  }

  /** Returns `NAME.NETWORK` for the address of a container or service on the client's networks. */
  nameOf(client: Client, address: string): string | undefined {
    for (const network of client.networks) {
      const name = this.#nameByAddress.get(`${network.name}/${address}`);
      if (name !== undefined) return `${name}.${network.name}`;
    }
    return undefined;
  }

  isClusterAddress(address: string): boolean {
    return this.#range.check(address);
  }

  #on(
    client: Client,
    { name: network, aliases }: Client["networks"][number],
    name: string,
  ): readonly string[] | undefined {
    const key = `${network}/${name}`;
    const addressOf = (one: Member): string => ownAddress(one, network) ?? one.address;
    // A server may bind its service's name, and a service address is not a local one.
    if (aliases.includes(name)) {
      return [...new Set([client, ...(this.#instancesOf(key) ?? [])].map(addressOf))];
    }
    const service = this.#services.get(key);
    // Addresses in a network's own subnet outlast a restart too, and access rules may name the subnet.
    const hasSubnet = this.#instancesOf(key)?.every((one) => ownAddress(one, network));
    if (service !== undefined && !hasSubnet) return [service];
    // A new alias has no service address until the leader has assigned one.
    const instances = this.#instancesOf(key);
    if (instances !== undefined) return instances.map(addressOf);

    const named = this.#byName.get(key)?.map((one) => {
      const lasting = one.address === client.address ? undefined : one.lasting?.[network];
      return lasting ?? addressOf(one);
    });
    if (named !== undefined) return [...new Set(named)];
    const expected = this.#expected.get(key);
    if (expected !== undefined) return [expected];

    if (!name.startsWith(INSTANCES_PREFIX)) return undefined;
    const serviceKey = `${network}/${name.slice(INSTANCES_PREFIX.length)}`;
    const listed = this.#instancesOf(serviceKey)?.map(addressOf);
    return listed ?? (this.#services.has(serviceKey) ? [] : undefined);
  }

  /** The instances that the service address leads to: the healthy ones, or all if none is. */
  #instancesOf(key: string): readonly Instance[] | undefined {
    const all = this.#byAlias.get(key);
    return all?.some(({ healthy }) => healthy) ? all.filter(({ healthy }) => healthy) : all;
  }

  #index(instance: Instance): void {
    const add = (index: Map<string, Instance[]>, key: string): void => {
      if (!index.get(key)?.push(instance)) index.set(key, [instance]);
    };
    const [hostName] = instance.names;
    for (const { name: network, aliases, own } of instance.networks) {
      for (const alias of aliases) add(this.#byAlias, `${network}/${alias}`);
      for (const name of instance.names) add(this.#byName, `${network}/${name}`);
      if (hostName) this.#nameByAddress.set(`${network}/${instance.address}`, hostName);
      if (hostName && own) this.#nameByAddress.set(`${network}/${own.address}`, hostName);
      const lasting = instance.lasting?.[network];
      if (hostName && lasting) this.#nameByAddress.set(`${network}/${lasting}`, hostName);
    }
  }
}
