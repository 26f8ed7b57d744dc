// Decides how Docker's networks move.
import { BlockList } from "node:net";
import type { NetworkInfo, NetworkSubnet } from "@flotilla/client";
import type { Network, Project } from "@flotilla/compose";
import { projectOf } from "../docker/labels.js";
import type {
  AddressPool,
  DockerContainer,
  DockerEndpoint,
  DockerNetwork,
} from "../docker/types.js";
import { assignments, isPredefined } from "./groups.js";
import { type Row, refusal } from "./rows.js";

const RESTRICTING_OPTION =
  /\.(?:host_binding_ipv4=(?!0\.0\.0\.0)|enable_(?:icc|ip_masquerade)=(?:0|f))/i;

/**
 * A network of Docker that a move removes, with the settings of its containers by their IDs. The
 * journal stores it, so its fields keep their names.
 */
export interface SavedNetwork {
  readonly network: DockerNetwork;
  members: Readonly<Record<string, DockerEndpoint>>;
  /** Its addresses in Flotilla. */
  readonly pool?: NetworkSubnet;
  /** A Compose file defines those addresses. */
  readonly isDeclared: boolean;
}

/** The networks of both sides, and all containers of Docker. */
export interface NetworkFacts {
  readonly networks: readonly DockerNetwork[];
  readonly containers: readonly DockerContainer[];
  readonly cluster: Pick<NetworkInfo, "range" | "networks">;
  /** The networks that Flotilla has taken over in earlier moves. */
  readonly moved?: readonly SavedNetwork[];
}

type Networked = Pick<Project, "name" | "networks">;

/**
 * Returns the networks that move with these projects, and refuses the projects whose networks cannot. A
 * network that only has the name of one that has moved is a stand-in: its projects join Flotilla's.
 */
export function planNetworks(
  projects: readonly Networked[],
  facts: NetworkFacts,
): { networks: SavedNetwork[]; standIns: DockerNetwork[]; rows: Row[] } {
  const networks: SavedNetwork[] = [];
  const standIns: DockerNetwork[] = [];
  const rows: Row[] = [];
  for (const network of facts.networks.filter(({ Name }) => !isPredefined(Name))) {
    const usesOf = (project: Networked): Network[] =>
      Object.values(project.networks).filter(({ name }) => name === network.Name);
    const users = projects.filter((project) => usesOf(project).length > 0);
    const members = membersOf(network, facts.containers);
    // A network of services without containers may be in use by others, which stay.
    const isJoined = facts.containers.some(
      (container) =>
        container.Id in members && users.some(({ name }) => name === projectOf(container)),
    );
    const definition = users.flatMap(usesOf).find(({ external }) => !external);
    const isIdle = definition !== undefined && Object.keys(members).length === 0;
    if (!isJoined && !isIdle) continue;

    let problem: Problem | undefined;
    const original = facts.moved?.find((saved) => saved.network.Name === network.Name);
    if (original) {
      standIns.push(network);
      problem = standInProblem(network, original, users);
    } else {
      const declared = declaredAddresses(definition);
      const pool = poolOf(network, declared ?? network.IPAM.Config?.find(isIpv4));
      networks.push({
        network,
        members,
        ...(pool && { pool }),
        isDeclared: declared !== undefined,
      });
      problem =
        settingsProblem(network, definition) ??
        (pool && subnetProblem(network, pool, facts.cluster));
    }
    if (problem)
      rows.push(
        ...users.map(({ name }) =>
          refusal(name, `the network ${network.Name} ${problem[0]}`, problem[1]),
        ),
      );
  }
  return { networks, standIns, rows };
}

/** Returns the endpoints of a network's containers, stopped ones too. */
export function membersOf(
  { Name }: DockerNetwork,
  containers: readonly DockerContainer[],
): SavedNetwork["members"] {
  const entries = containers.map(({ Id, NetworkSettings }) => [
    Id,
    NetworkSettings.Networks?.[Name],
  ]);
  return Object.fromEntries(entries.filter(([, endpoint]) => endpoint !== undefined));
}

/** Tells whether two subnets have an address in common. */
export function overlaps(a: string, b: string): boolean {
  const family = a.includes(":") ? "ipv6" : "ipv4";
  if (a.includes(":") !== b.includes(":")) return false;
  const contains = (outer: string, inner: string): boolean => {
    const [address = "", bits] = outer.split("/");
    const list = new BlockList();
    list.addSubnet(address, Number(bits), family);
    return list.check(inner.replace(/\/.*/, ""), family);
  };
  return contains(a, b) || contains(b, a);
}

/** Tells whether a network has settings that the projects which join it must repeat. */
export function isRestricted({ Internal, EnableIPv6, Options }: DockerNetwork): boolean {
  return (
    Internal || EnableIPv6 || assignments(Options).some((option) => RESTRICTING_OPTION.test(option))
  );
}

export function subnetOf({ IPAM }: DockerNetwork): string | undefined {
  return IPAM.Config?.find(isIpv4)?.Subnet;
}

function isIpv4({ Subnet }: AddressPool): boolean {
  return Subnet?.includes(".") === true;
}

function declaredAddresses(definition: Network | undefined): AddressPool | undefined {
  const pools = definition?.ipam.config?.map(
    ({ subnet = "", gateway = "", ip_range = "", aux_addresses = {} }) => ({
      Subnet: subnet,
      Gateway: gateway,
      IPRange: ip_range,
      AuxiliaryAddresses: aux_addresses,
    }),
  );
  return pools?.find(isIpv4);
}

function poolOf(
  { Driver: driver, Options }: DockerNetwork,
  addresses: AddressPool = {},
): NetworkSubnet | undefined {
  const {
    Subnet: subnet,
    Gateway: gateway,
    IPRange: ipRange,
    AuxiliaryAddresses: named = {},
  } = addresses;
  if (subnet === undefined) return undefined;

  const reserved = Object.keys(named)
    .sort()
    .flatMap((name) => named[name] ?? []);
  const pool = {
    subnet,
    ...(gateway && { gateway }),
    ...(ipRange && { ipRange }),
    ...(reserved.length > 0 && { reserved }),
  };
  if (driver !== "macvlan" && driver !== "ipvlan") return pool;
  const { parent, [`${driver}_mode`]: mode } = Options ?? {};
  return { ...pool, driver, ...(parent && { parent }), ...(mode && { mode }) };
}

type Problem = readonly [reason: string, hint: string];

function settingsProblem(
  network: DockerNetwork,
  definition: Network | undefined,
): Problem | undefined {
  const { Driver, Internal, EnableIPv6, Options } = network;
  if (Driver === "macvlan" || Driver === "ipvlan") return undefined;
  if (Driver !== "bridge")
    return [`has the driver ${Driver}`, "connect the services to a bridge network instead"];

  // Flotilla takes a network's restrictions only from a Compose file.
  const declaredOptions = assignments(definition?.driver_opts);
  const lost = [
    ...(Internal && !definition?.internal ? ["internal"] : []),
    ...(EnableIPv6 && !definition?.enable_ipv6 ? ["enable_ipv6"] : []),
    ...assignments(Options).filter(
      (option) => RESTRICTING_OPTION.test(option) && !declaredOptions.includes(option),
    ),
  ];
  if (lost.length === 0) return undefined;
  const hint = `define it with name: ${network.Name} and those settings in one project's file`;
  return [`would lose ${lost.join(", ")}, which no Compose file sets`, hint];
}

/** No container of Flotilla can start on a subnet while Docker has a route to it. */
function standInProblem(
  network: DockerNetwork,
  { pool }: SavedNetwork,
  users: readonly Networked[],
): Problem | undefined {
  const subnet = subnetOf(network);
  if (!pool || pool.driver || !subnet || !overlaps(subnet, pool.subnet)) return undefined;
  const stops = users.map(({ name }) => `docker compose -p ${name} stop; `).join("");
  return [
    "has moved already, and Docker has its subnet again",
    `run ${stops}docker network rm ${network.Name}`,
  ];
}

function subnetProblem(
  network: DockerNetwork,
  { subnet }: NetworkSubnet,
  cluster: NetworkFacts["cluster"],
): Problem | undefined {
  const { range, networks = [] } = cluster;
  const actual = subnetOf(network);
  if (actual !== undefined && !overlaps(subnet, actual))
    return [`has the subnet ${actual}, but its file says ${subnet}`, "correct the file"];
  if (range !== undefined && overlaps(subnet, range)) {
    return [
      `overlaps the cluster's range ${range}`,
      "stop Flotilla's containers, and restart flotillad with another --network-range",
    ];
  }

  const rival = networks.find(({ name, pool, down }) =>
    name === network.Name
      ? !down && pool?.subnet !== subnet
      : pool && overlaps(subnet, pool.subnet),
  );
  const hint =
    "remove that network and its containers first, or give Docker's another name and subnet";
  return rival && [`(${subnet}) clashes with Flotilla's network ${rival.name}`, hint];
}
