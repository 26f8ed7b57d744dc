import type { Service } from "@flotilla/network";
import { contains } from "@flotilla/network/internal";
import type { Attachment } from "./attachments.js";
import type { NetworkRecords, ServiceAddresses } from "./network-records.js";
import { soleContainers } from "./sole-containers.js";
import { unitAddress, unitAddressKey } from "./unit-addresses.js";

/** The input of {@link planServices}. */
export interface ServiceFacts {
  readonly network: NetworkRecords;
  /** The part of the range that holds the service addresses. */
  readonly pool: string;
  /** The machines of the network's containers that do not answer through the tunnel. */
  readonly unreachable: ReadonlySet<string>;
}

/** One network's part of a host's state. */
export interface NetworkServices {
  readonly services: readonly Service[];
  /** By a container's address: the service address from which the others see its connections come. */
  readonly knownAs: ReadonlyMap<string, string>;
}

/** Returns the services of one network. An address outside the pool is left out. */
export function planServices({ network, pool, unreachable }: ServiceFacts): NetworkServices {
  const { members, addresses } = network;
  const knownAs = new Map<string, string>();
  const setIfUsable = (address: string, known: string | undefined): void => {
    if (known !== undefined && contains(pool, known)) knownAs.set(address, known);
  };
  for (const { address, unit } of members) setIfUsable(address, unitAddress(network, unit));
  for (const { address, service } of soleContainers(network)) {
    setIfUsable(address, addresses.get(service)?.value.address);
  }

  const services = [...servicesOf(addresses, members, unreachable).values()]
    .filter(({ address }) => contains(pool, address))
    .map(({ address, backends }) => ({ address, backends: backends.map((each) => each.address) }));
  return { services, knownAs };
}

/** Returns the keys of the service addresses that lead to a container, if they exist. */
export function serviceKeysOf(member: {
  readonly unit: string;
  readonly networks: readonly { readonly name: string; readonly aliases: readonly string[] }[];
}): string[] {
  return member.networks.flatMap(({ name, aliases }) => [
    ...aliases.map((alias) => `${name}/${alias}`),
    unitAddressKey(name, member.unit),
  ]);
}

/** Returns each service's address and the instances that get its new connections, by `NETWORK/ALIAS`. */
export function servicesOf(
  addresses: ServiceAddresses,
  attachments: readonly Attachment[],
  unreachable: ReadonlySet<string>,
): Map<string, { readonly address: string; readonly backends: readonly Attachment[] }> {
  const instances = new Map<string, Attachment[]>();
  for (const attachment of attachments) {
    for (const key of serviceKeysOf(attachment)) {
      if (!instances.get(key)?.push(attachment)) instances.set(key, [attachment]);
    }
  }
  return new Map(
    [...addresses].map(([key, { value }]) => {
      const all = instances.get(key) ?? [];
      const reachable = preferring(all, ({ machine }) => !unreachable.has(machine));
      // Members of a clustered application must reach each other before any is healthy.
      const backends = preferring(reachable, ({ healthy }) => healthy);
      return [key, { address: value.address, backends }];
    }),
  );
}

function preferring<T>(all: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  const preferred = all.filter(isPreferred);
  return preferred.length > 0 ? preferred : all;
}
