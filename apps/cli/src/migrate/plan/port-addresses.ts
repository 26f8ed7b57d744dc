import type { Service } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork } from "../docker/types.js";

const WILDCARDS = ["", "0.0.0.0", "::"];

/**
 * Gives an address to each port of a container that only Docker's daemon or the host's firewall keeps
 * closed. Throws if the service's file has none for it, because the next `up` would open the port.
 */
export function withStatedAddresses(
  container: DockerContainer,
  service: Service | undefined,
  { filtersPorts }: { readonly filtersPorts: boolean },
): DockerContainer {
  const { HostConfig, NetworkSettings } = container;
  const name = nameOf(container);
  function addressOf(port: string, published: string): string {
    const written = service?.ports?.find(
      (one) => `${one.target}/${one.protocol}` === port && (one.published ?? "") === published,
    );
    // `ip` in daemon.json applies to the default bridge. `planNetworks` checks the options of the others.
    const bound = NetworkSettings.Networks?.["bridge"] ? NetworkSettings.Ports?.[port] : [];
    const stated = HostConfig.PortBindings?.[port]?.map(({ HostIp }) => HostIp) ?? [];
    const hidden = bound?.find(({ HostIp }) => ![...WILDCARDS, ...stated].includes(HostIp));
    if (hidden && written && !written.host_ip) {
      throw new CliError(
        `only Docker's daemon limits port ${hidden.HostPort} of ${name} to ${hidden.HostIp}`,
        { hint: "write that address in the service's ports" },
      );
    }
    if (hidden || !filtersPorts) return hidden?.HostIp ?? "";
    if (written?.host_ip) return written.host_ip;
    throw new CliError(
      `Docker runs without its firewall rules, but Flotilla would publish ${port} of ${name} past ufw`,
      { hint: "in the service's ports, write 127.0.0.1 to keep it private or 0.0.0.0 to open it" },
    );
  }

  const entries = Object.entries(HostConfig.PortBindings ?? {}).map(([port, bindings]) => [
    port,
    bindings?.map(({ HostIp, HostPort }) => ({
      HostIp: HostIp || addressOf(port, HostPort),
      HostPort,
    })),
  ]);
  return { ...container, HostConfig: { ...HostConfig, PortBindings: Object.fromEntries(entries) } };
}

/** Tells whether Docker writes no firewall rules. `"iptables": false` also turns its bridge's NAT off. */
export function leavesFirewallAlone(networks: readonly DockerNetwork[]): boolean {
  const bridge = networks.find(({ Name }) => Name === "bridge");
  return bridge?.Options?.["com.docker.network.bridge.enable_ip_masquerade"] === "false";
}
