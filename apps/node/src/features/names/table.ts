import type { CachedRecord } from "@flotilla/discovery/dns";
import { isTrial } from "../../state/membership/trial.js";
import {
  type Attachment,
  keptName,
  liveAttachments,
  type NetworkView,
  networkSettings,
  PLAN_AGAIN,
  type PlanPart,
  recordsByNetwork,
} from "../network/index.js";
import { type NetworkNames, planNames } from "./network-names.js";

/** A container of this machine. Its address identifies it as the source of a query. */
export interface Client extends Pick<Attachment, "address" | "networks" | "links" | "outsideOnly"> {
  /** DNS= of its unit. If empty, the machine's resolvers are used. */
  readonly resolvers: readonly string[];
  /** DNSSearch= of its unit. If empty, it has the machine's search domains. */
  readonly search?: readonly string[];
}

/** The names that the containers of one machine can look up. */
export interface NameTable {
  readonly clients: readonly Client[];
  /** Only those of the clients. */
  readonly networks: readonly NetworkNames[];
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

/** Selects the part of the cluster's state that this machine's name server needs. Each network is a part of the plan. */
export function nameTable(source: TableSource, planPart: PlanPart = PLAN_AGAIN): NameTable {
  const { view, machineId, local, dnsOf } = source;
  const localUnits = new Set(local.map(({ unit }) => unit));
  const stored = liveAttachments(view).filter(
    ({ machine, unit }) => machine !== machineId || !localUnits.has(unit),
  );
  const all = [...new Map([...stored, ...local].map((each) => [each.address, each])).values()];
  const own = all.filter(({ machine }) => machine === machineId);
  const used = new Set(own.flatMap(({ networks }) => networks.map(({ name }) => name)));

  const networks: NetworkNames[] = [];
  for (const [name, network] of recordsByNetwork(view, all)) {
    if (!used.has(name)) continue;
    const moved = network.members.filter(({ unit }) => view.records.keptIdentity.has(unit));
    const keptNames = new Map(moved.map(({ unit }) => [unit, keptName(view, unit)]));
    networks.push(planPart(`network ${name}`, planNames, { network, keptNames }));
  }

  // As on an internal network, no query of a trial restore leaves the cluster.
  return {
    clients: own.map(({ unit, address, networks, links, outsideOnly }) => ({
      address,
      networks: isTrial(view) ? networks.map((one) => ({ ...one, internal: true })) : networks,
      links,
      ...dnsOf(unit, address),
      ...(outsideOnly && { outsideOnly }),
    })),
    networks,
    range: networkSettings(view)?.range,
  };
}
