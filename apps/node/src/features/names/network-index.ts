import type { Instance, NetworkNames } from "./network-names.js";
import type { Client } from "./table.js";

/** As in Docker Swarm, `tasks.web` lists the instances of `web`. */
const INSTANCES_PREFIX = "tasks.";

/** Looks up the names and addresses of one network. */
export class NetworkIndex {
  readonly #services: ReadonlyMap<string, string>;
  readonly #expected: ReadonlyMap<string, string>;
  readonly #containers: ReadonlySet<string>;
  readonly #byAlias = new Map<string, Instance[]>();
  readonly #byName = new Map<string, Instance[]>();
  readonly #nameByAddress = new Map<string, string>();

  constructor({ instances, services, expected, containers }: Omit<NetworkNames, "name">) {
    this.#services = new Map(services);
    this.#expected = new Map(expected);
    this.#containers = new Set(containers);
    for (const [alias, address] of services) this.#nameByAddress.set(address, alias);
    for (const instance of instances) this.#index(instance);
  }

  /**
   * Returns the addresses of a lower-case name, or undefined if the network does not have it. `joined` is
   * the client's entry for this network.
   */
  addresses(
    client: Client,
    joined: Client["networks"][number],
    name: string,
  ): readonly string[] | undefined {
    const instances = this.#instancesOf(name);
    // A server may bind its service's name, and a service address is not a local one.
    if (joined.aliases.includes(name)) {
      const own = joined.own?.address ?? client.address;
      return [...new Set([own, ...(instances ?? []).map(addressOf)])];
    }
    const service = this.#services.get(name);
    // Addresses in a network's own subnet outlast a restart too, and access rules may name the subnet.
    const hasSubnet = instances?.every(({ own }) => own);
    if (service !== undefined && !hasSubnet) return [service];
    // A new alias has no service address until the leader has assigned one.
    if (instances !== undefined) return instances.map(addressOf);

    const named = this.#byName.get(name)?.map((one) => {
      const lasting = one.address === client.address ? undefined : one.lasting;
      return lasting ?? addressOf(one);
    });
    if (named !== undefined) return [...new Set(named)];
    const expected = this.#expected.get(name);
    if (expected !== undefined) return [expected];

    if (!name.startsWith(INSTANCES_PREFIX)) return undefined;
    const alias = name.slice(INSTANCES_PREFIX.length);
    const listed = this.#instancesOf(alias)?.map(addressOf);
    return listed ?? (this.#services.has(alias) ? [] : undefined);
  }

  /** Tells whether one of Compose's containers has this name, whether it runs or not. */
  hasContainer(name: string): boolean {
    return this.#containers.has(name);
  }

  /** Returns the name of the container or service that has an address. */
  nameOf(address: string): string | undefined {
    return this.#nameByAddress.get(address);
  }

  /** The instances that the service address leads to: the healthy ones, or all if none is. */
  #instancesOf(alias: string): readonly Instance[] | undefined {
    const all = this.#byAlias.get(alias);
    return all?.some(({ healthy }) => healthy) ? all.filter(({ healthy }) => healthy) : all;
  }

  #index(instance: Instance): void {
    const { address, own, lasting, aliases, names } = instance;
    for (const alias of aliases) this.#byAlias.getOrInsert(alias, []).push(instance);
    for (const name of names) this.#byName.getOrInsert(name, []).push(instance);

    const [hostName] = names;
    if (!hostName) return;
    for (const each of [address, own, lasting]) if (each) this.#nameByAddress.set(each, hostName);
  }
}

function addressOf({ own, address }: Instance): string {
  return own ?? address;
}
