import type { Client } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { ConvertOptions } from "@flotilla/compose/convert";

/** Returns the restrictions of the cluster's networks, if the project joins an external one. */
export async function externalRestrictions(
  api: Client,
  project: Project,
): Promise<ConvertOptions["externalNetworks"]> {
  const external = Object.values(project.networks).filter((network) => network.external);
  // No project defines the default network, on which most containers of `docker run` are.
  if (external.every(({ name }) => name === "default")) return undefined;

  const { networks = [] } = await api.network();
  return new Map(networks.map(({ name, restrictions = {} }) => [name, restrictions]));
}
