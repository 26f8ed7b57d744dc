import { CliError } from "../../../errors.js";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";

const WILDCARDS = ["", "0.0.0.0", "::"];

/** Throws if only Docker's own settings keep a port off the other addresses, on which a move would open it. */
export function refuseHiddenAddresses(container: DockerContainer): void {
  const { HostConfig, NetworkSettings } = container;
  // `ip` in daemon.json applies to the default bridge. `planNetworks` checks the options of the others.
  if (NetworkSettings.Networks?.["bridge"] === undefined) return;

  for (const [port, bindings] of Object.entries(NetworkSettings.Ports ?? {})) {
    const written = HostConfig.PortBindings?.[port]?.map(({ HostIp }) => HostIp) ?? [];
    const hidden = bindings?.find(({ HostIp }) => ![...WILDCARDS, ...written].includes(HostIp));
    if (hidden === undefined) continue;
    throw new CliError(
      `only Docker's daemon limits port ${hidden.HostPort} of ${nameOf(container)} to ${hidden.HostIp}`,
      { hint: "write that address in the service's ports, and run docker compose up -d" },
    );
  }
}
