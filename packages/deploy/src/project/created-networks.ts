import type { Client } from "@flotilla/client";
import { recordedNetworks } from "@flotilla/client/internal/docker";

/** Returns the names of the networks that `network create` has made. */
export async function createdNetworks(api: Client): Promise<string[]> {
  const configs = await api.secrets.list("config");
  return recordedNetworks(configs.map(({ name }) => name));
}
