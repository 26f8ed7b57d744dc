import { CliError } from "../../errors.js";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork } from "../docker/types.js";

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

/** Tells whether Docker writes no firewall rules. `"iptables": false` also turns its bridge's NAT off. */
export function leavesFirewallAlone(networks: readonly DockerNetwork[]): boolean {
  const bridge = networks.find(({ Name }) => Name === "bridge");
  return bridge?.Options?.["com.docker.network.bridge.enable_ip_masquerade"] === "false";
}

/** Throws for a port without an address. The host's firewall may close it now, but would not after a move. */
export function refuseFilteredPorts(container: DockerContainer): void {
  const bindings = Object.entries(container.HostConfig.PortBindings ?? {});
  const [port] = bindings.find(([, own]) => own?.some(({ HostIp }) => HostIp === "")) ?? [];
  if (port === undefined) return;
  throw new CliError(
    `Docker runs without its firewall rules, but Flotilla would publish ${port} of ${nameOf(container)} past ufw`,
    {
      hint: "in the service's ports, write 127.0.0.1 to keep it private or 0.0.0.0 to open it, and run docker compose up -d",
    },
  );
}
