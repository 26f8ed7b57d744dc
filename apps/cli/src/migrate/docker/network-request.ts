// Docker does not accept every network that it describes, such as one that an earlier version has created.
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import type { SavedNetwork } from "../plan/networks.js";
import { type DockerClient, INVALID, ifRefused, TRIAL_NETWORK } from "./client.js";
import type { DockerNetwork } from "./types.js";

/** Returns a network's addresses as Docker takes them. Docker 27 reports an IPv6 gateway with a prefix length. */
export function addressRequestOf({ IPAM }: DockerNetwork): DockerNetwork["IPAM"] {
  const Config = IPAM.Config?.map((pool) =>
    pool.Gateway ? { ...pool, Gateway: pool.Gateway.replace(/\/\d+$/, "") } : pool,
  );
  return { ...IPAM, Config: Config ?? null };
}

/**
 * Throws if Docker would reject the addresses of a network when it is restored. Docker validates them for
 * a network that is only a configuration, which gets no bridge and reserves nothing.
 */
export async function requireRestorable(
  docker: DockerClient,
  saved: readonly SavedNetwork[],
): Promise<void> {
  const removeTrial = (): Promise<void> =>
    docker.call("DELETE", `/networks/${TRIAL_NETWORK}`).catch(ifRefused);
  if (saved.length > 0) await removeTrial();

  for (const { network } of saved) {
    const { Name, EnableIPv6 } = network;
    const body = {
      Name: TRIAL_NETWORK,
      ConfigOnly: true,
      EnableIPv6,
      IPAM: addressRequestOf(network),
    };
    try {
      await docker.call("POST", "/networks/create", { body });
    } catch (cause) {
      if (cause instanceof CliError && cause.code === INVALID) {
        const message = `Docker could not create the network ${Name} again: ${messageOf(cause)}`;
        throw new CliError(message, { code: INVALID, cause });
      }
      // Any other refusal, such as for a full disk, says nothing about the network.
      ifRefused(cause);
    }
    await removeTrial();
  }
}
