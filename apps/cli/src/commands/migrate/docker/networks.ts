// A subnet can be routed to only one engine, so Docker's networks are removed while Flotilla has them.
import { allSettled } from "../all-settled.js";
import type { SavedNetwork } from "../journal/records.js";
import type { DockerClient } from "./client.js";
import type { DockerEndpoint, DockerNetwork } from "./types.js";

/** Removes those of these networks that exist. Their stopped containers stay. */
export async function removeNetworks(
  docker: DockerClient,
  names: readonly string[],
): Promise<void> {
  const present = (await docker.networks()).filter(({ Name }) => names.includes(Name));
  await allSettled(present, ({ Id }) => docker.call("DELETE", `/networks/${Id}`));
}

/** Creates the networks that are missing, and connects their containers to them. */
export async function restoreNetworks(
  docker: DockerClient,
  saved: readonly SavedNetwork[],
): Promise<void> {
  const present = (await docker.networks()).map(({ Name }) => Name);
  const missing = saved.filter(({ network }) => !present.includes(network.Name));
  await allSettled(missing, ({ network }) => create(docker, network));

  const networks = await docker.networks();
  const containers = new Set(saved.flatMap(({ members }) => Object.keys(members)));
  await allSettled([...containers], async (id) => {
    for (const current of networks) {
      const endpoint = saved.find(({ network }) => network.Name === current.Name)?.members[id];
      if (endpoint) await reconnect(docker, current, id, endpoint);
    }
  });
}

function create(docker: DockerClient, network: DockerNetwork): Promise<void> {
  const { Name, Driver, Internal, Attachable, EnableIPv6, IPAM, Options, Labels } = network;
  const body = { Name, Driver, Internal, Attachable, EnableIPv6, IPAM, Options, Labels };
  return docker.call("POST", "/networks/create", { body });
}

/** A stopped container refers to its network by ID, and a new network has another. */
async function reconnect(
  docker: DockerClient,
  { Id, Name }: Pick<DockerNetwork, "Id" | "Name">,
  id: string,
  endpoint: DockerEndpoint,
): Promise<void> {
  const container = await docker.container(id);
  const current = container?.NetworkSettings.Networks?.[Name];
  if (container === undefined || current?.NetworkID === Id || current?.NetworkID === "") return;

  // Only a MAC address that the user has chosen outlasts a stop.
  const MacAddress = current?.MacAddress;
  const { IPAMConfig, Aliases, Links, DriverOpts, GwPriority } = endpoint;
  const EndpointConfig = { IPAMConfig, Aliases, Links, DriverOpts, GwPriority, MacAddress };
  const path = `/networks/${encodeURIComponent(Name)}`;
  if (current)
    await docker.call("POST", `${path}/disconnect`, { body: { Container: id, Force: true } });
  await docker.call("POST", `${path}/connect`, { body: { Container: id, EndpointConfig } });
}
