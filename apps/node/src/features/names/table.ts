import type { CachedRecord } from "@flotilla/discovery/dns";
import { isTrial } from "../../state/membership/trial.js";
import {
  type Attachment,
  derivedNames,
  isUnitAddressKey,
  keptName,
  liveAttachments,
  type NetworkView,
  networkSettings,
  soleContainers,
  unitAddresses,
} from "../network/index.js";

/** A container of this machine. Its address identifies it as the source of a query. */
export interface Client extends Pick<Attachment, "address" | "networks" | "links" | "outsideOnly"> {
  /** DNS= of its unit. If empty, the machine's resolvers are used. */
  readonly resolvers: readonly string[];
  /** DNSSearch= of its unit. If empty, it has the machine's search domains. */
  readonly search?: readonly string[];
}

/** A container on any machine. */
export interface Instance extends Pick<Attachment, "address" | "networks" | "names" | "healthy"> {
  /** The addresses of its unit by network, which outlast it. */
  readonly lasting?: Readonly<Record<string, string>>;
}

/** The names that the containers of one machine can look up. */
export interface NameTable {
  readonly clients: readonly Client[];
  /** Only those that share a network with a client. */
  readonly instances: readonly Instance[];
  /** Virtual addresses by `NETWORK/ALIAS`. */
  readonly services: readonly (readonly [key: string, address: string])[];
  /** The addresses of the units that should run, by `NETWORK/NAME`. They apply while no container has the name. */
  readonly expected?: readonly (readonly [key: string, address: string])[];
  /** The names of Compose's containers, as `NETWORK/NAME`. One that has no address is stopped. */
  readonly containers?: readonly string[];
  /** The cluster's address range. Reverse lookups in it are never forwarded. */
  readonly range: string | undefined;
}

/** The records of service discovery. */
export interface ClusterRecords {
  readonly records: readonly (readonly [key: string, record: CachedRecord])[];
  readonly revision: number;
}

/** The inputs of {@link nameTable}. */
export interface TableSource {
  readonly view: NetworkView;
  readonly machineId: string;
  /** This machine's attachments. They override the view, which lags and may be cut off. */
  readonly local: readonly Attachment[];
  readonly dnsOf: (unit: string, address: string) => Pick<Client, "resolvers" | "search">;
}

function networkOf(key: string): string {
  return key.slice(0, key.indexOf("/"));
}

/** Selects the part of the cluster's state that this machine's name server needs. */
export function nameTable({ view, machineId, local, dnsOf }: TableSource): NameTable {
  const localUnits = new Set(local.map(({ unit }) => unit));
  const stored = liveAttachments(view).filter(
    ({ machine, unit }) => machine !== machineId || !localUnits.has(unit),
  );
  const all = [...new Map([...stored, ...local].map((each) => [each.address, each])).values()];
  const own = all.filter(({ machine }) => machine === machineId);
  const used = new Set(own.flatMap(({ networks }) => networks.map(({ name }) => name)));
  const near = all.filter(({ networks }) => networks.some(({ name }) => used.has(name)));
  const { serviceAddress } = view.records;
  const standsFor = new Map(
    soleContainers(near).flatMap(({ service, synonyms }) => synonyms.map((one) => [one, service])),
  );
  const records = [...serviceAddress].filter(([key]) => used.has(networkOf(key)));
  // As on an internal network, no query of a trial restore leaves the cluster.
  return {
    clients: own.map(({ unit, address, networks, links, outsideOnly }) => ({
      address,
      networks: isTrial(view) ? networks.map((one) => ({ ...one, internal: true })) : networks,
      links,
      ...dnsOf(unit, address),
      ...(outsideOnly && { outsideOnly }),
    })),
    instances: near.map(({ unit, address, networks, names, healthy }) => ({
      address,
      networks,
      healthy,
      names: [...new Set([...names, ...derivedNames(unit), ...keptName(view, unit)])],
      lasting: unitAddresses(view, { unit, networks }),
    })),
    services: records
      .filter(([key]) => !isUnitAddressKey(key))
      .map(([key, own]) => [
        key,
        (serviceAddress.get(standsFor.get(key) ?? key) ?? own).value.address,
      ]),
    expected: records.flatMap(([key, { value }]) =>
      (value.names ?? []).map((name) => [`${networkOf(key)}/${name}`, value.address] as const),
    ),
    containers: records.flatMap(([key, { value }]) =>
      (value.containers ?? []).map((name) => `${networkOf(key)}/${name}`),
    ),
    range: networkSettings(view)?.range,
  };
}
