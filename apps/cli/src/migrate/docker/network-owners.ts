// Tells a move's own networks in Docker from those that something else has created meanwhile.
import { isDeepStrictEqual } from "node:util";
import { CliError } from "../../errors.js";
import { assignments } from "../plan/groups.js";
import type { SavedNetwork } from "../plan/networks.js";
import { overlaps, subnetOf } from "../plan/networks.js";
import { nameOf, projectOf } from "./labels.js";
import type { DockerContainer, DockerNetwork } from "./types.js";

/** The networks and containers that Docker has now, and the names of the projects that move. */
export interface DockerPresent {
  readonly networks: readonly DockerNetwork[];
  readonly containers: readonly DockerContainer[];
  readonly projects: readonly string[];
}

const PROJECT_LABEL = "com.docker.compose.project";

/**
 * Returns the network that stands for a saved one: the original, its restored copy, or the one that
 * `docker compose up` has made for the same project. One that a stranger has joined is none of these.
 */
export function ownNetwork(saved: SavedNetwork, present: DockerPresent): DockerNetwork | undefined {
  const { Id, Name, Labels } = saved.network;
  const namesake = present.networks.find((network) => network.Name === Name);
  if (namesake === undefined || namesake.Id === Id) return namesake;
  if (strangersOn(saved, present).length > 0) return undefined;

  const project = Labels?.[PROJECT_LABEL];
  const isOfProject = project !== undefined && project === namesake.Labels?.[PROJECT_LABEL];
  return isOfProject || hasSameSettings(namesake, saved.network) ? namesake : undefined;
}

/** Returns an error if another network has the name or the subnet of one of `wanted`, a part of `saved`. */
export function rivalError(
  wanted: readonly SavedNetwork[],
  saved: readonly SavedNetwork[],
  present: DockerPresent,
): CliError | undefined {
  const own = saved.map((one) => ownNetwork(one, present));
  const others = present.networks.filter((network) => !own.includes(network));
  for (const one of wanted) {
    const { Id, Name } = one.network;
    if (present.networks.some((network) => network.Id === Id)) continue;
    const namesake = others.find((other) => other.Name === Name);
    const rival = namesake ?? others.find((other) => sharesAddresses(other, one.network));
    if (rival === undefined) continue;

    const reason = namesake
      ? `Docker has another network with the name ${Name}`
      : `Docker's network ${rival.Name} has taken the subnet of ${Name}`;
    const members = present.containers.filter((container) => isOn(container, rival.Name));
    const running = members.filter(({ State }) => State.Running).map(nameOf);
    const commands = [
      ...running.map((name) => `docker network disconnect ${rival.Name} ${name}`),
      `docker network rm ${rival.Name}`,
    ];
    return new CliError(reason, { hint: `run ${commands.join("; ")}` });
  }
  return undefined;
}

/** Tells whether containers would find the same addresses and restrictions on both networks. */
export function hasSameSettings(one: DockerNetwork, other: DockerNetwork): boolean {
  return isDeepStrictEqual(settingsOf(one), settingsOf(other));
}

function settingsOf(network: DockerNetwork): unknown[] {
  const { Driver, Internal, EnableIPv6, Options, Labels } = network;
  // Some versions of Docker repeat the address families in the options.
  const options = assignments(Options).filter((option) => !/\.enable_ipv[46]=/.test(option));
  const project = Labels?.[PROJECT_LABEL];
  return [Driver, Internal, EnableIPv6, subnetOf(network), options.sort(), project];
}

/** Lists the containers on a saved network's name that neither were on that network, nor move with it. */
function strangersOn(
  { network, members }: SavedNetwork,
  { containers, projects }: DockerPresent,
): DockerContainer[] {
  return containers
    .filter((container) => isOn(container, network.Name) && !(container.Id in members))
    .filter((container) => !projects.includes(projectOf(container) ?? ""));
}

function isOn({ NetworkSettings }: DockerContainer, network: string): boolean {
  return NetworkSettings.Networks?.[network] !== undefined;
}

function sharesAddresses(one: DockerNetwork, other: DockerNetwork): boolean {
  const subnetsOf = ({ IPAM }: DockerNetwork): string[] =>
    IPAM.Config?.flatMap(({ Subnet }) => Subnet || []) ?? [];
  return subnetsOf(one).some((first) => subnetsOf(other).some((second) => overlaps(first, second)));
}
