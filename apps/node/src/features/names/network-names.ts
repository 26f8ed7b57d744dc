import {
  type Attachment,
  derivedNames,
  isUnitAddressKey,
  type NetworkRecords,
  soleContainers,
  unitAddress,
} from "../network/index.js";

/** A container on any machine, as the others on one network see it. */
export interface Instance extends Pick<Attachment, "address" | "healthy"> {
  readonly names: readonly string[];
  readonly aliases: readonly string[];
  /** Its address in the network's own subnet. */
  readonly own?: string | undefined;
  /** The address of its unit, which outlasts it. */
  readonly lasting?: string | undefined;
}

/** The names on one network. */
export interface NetworkNames {
  readonly name: string;
  readonly instances: readonly Instance[];
  /** Virtual addresses by alias. */
  readonly services: readonly (readonly [alias: string, address: string])[];
  /** The addresses of the units that should run. They apply while no container has the name. */
  readonly expected?: readonly (readonly [name: string, address: string])[];
  /** The names of Compose's containers. One that has no address is stopped. */
  readonly containers?: readonly string[];
}

/** The input of {@link planNames}. */
export interface NameFacts {
  readonly network: NetworkRecords;
  /** By unit: the names that the network's containers had before their move from Docker. */
  readonly keptNames: ReadonlyMap<string, readonly string[]>;
}

/** One new container would otherwise parse the unit name of every other on its network. */
const OWN_NAMES = new WeakMap<Attachment, readonly string[]>();

/** Returns the names on one network. */
export function planNames({ network, keptNames }: NameFacts): NetworkNames {
  const { name, members, addresses } = network;
  const instances = members.flatMap((member) => {
    const { unit, address, healthy } = member;
    const ownNames = OWN_NAMES.getOrInsertComputed(member, namesOf);
    const kept = keptNames.get(unit);
    const names = kept === undefined ? ownNames : [...new Set([...ownNames, ...kept])];
    const lasting = unitAddress(network, unit);
    return member.networks
      .filter((joined) => joined.name === name)
      .map(({ aliases, own }) => ({
        address,
        names,
        healthy,
        aliases,
        own: own?.address,
        lasting,
      }));
  });

  const standsFor = new Map(
    soleContainers(network).flatMap(({ service, synonyms }) =>
      synonyms.map((synonym) => [synonym, service]),
    ),
  );
  const services = [...addresses]
    .filter(([key]) => !isUnitAddressKey(key))
    .map(([key, own]) => {
      const { address } = (addresses.get(standsFor.get(key) ?? key) ?? own).value;
      return [key.slice(name.length + 1), address] as const;
    });

  const records = [...addresses.values()].map(({ value }) => value);
  const expected = records.flatMap(({ names = [], address }) =>
    names.map((one) => [one, address] as const),
  );
  const containers = records.flatMap((record) => record.containers ?? []);
  return { name, instances, services, expected, containers };
}

function namesOf({ unit, names }: Attachment): string[] {
  return [...new Set([...names, ...derivedNames(unit)])];
}
