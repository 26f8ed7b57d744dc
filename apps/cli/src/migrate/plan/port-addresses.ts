import type { Service } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork, PortMap } from "../docker/types.js";

const WILDCARDS = ["", "0.0.0.0", "::"];
const LOOPBACK = "127.0.0.1";

/** The settings of Docker's daemon that protect ports and containers, as its default bridge shows them. */
export interface BridgeLimits {
  /** The host's firewall applies to Docker's published ports. */
  readonly filtersPorts: boolean;
  /** The address of the default bridge's ports that state none: `ip` in daemon.json. */
  readonly address?: string | undefined;
  /** The containers on the default bridge cannot reach each other: `"icc": false`. */
  readonly isolates?: boolean;
}

/** Reads the limits. `"iptables": false` also turns the bridge's NAT off. */
export function bridgeLimits(networks: readonly DockerNetwork[]): BridgeLimits {
  const options = networks.find(({ Name }) => Name === "bridge")?.Options;
  const option = (name: string): string | undefined =>
    options?.[`com.docker.network.bridge.${name}`];
  return {
    filtersPorts: option("enable_ip_masquerade") === "false",
    address: option("host_binding_ipv4"),
    isolates: option("enable_icc") === "false",
  };
}

/**
 * Gives an address to each port of a container that only Docker's daemon or the host's firewall keeps
 * closed. Throws if the service's file has none for it, because the next `up` would open the port.
 * `service` is undefined if no file defines it, and "unknown" if one that does not load may.
 */
export function withStatedAddresses(
  container: DockerContainer,
  service: Service | "unknown" | undefined,
  limits: BridgeLimits,
): DockerContainer {
  const name = nameOf(container);
  const ports = service === "unknown" ? [] : (service?.ports ?? []);
  function addressOf(port: string, published: string): string {
    const alike = ports.filter((one) => `${one.target}/${one.protocol}` === port);
    const written = alike.find((one) => (one.published ?? "") === published) ?? alike[0];
    const hidden = hiddenAddress(container, port, published, limits);
    if (hidden && (service === "unknown" || (written && !written.host_ip))) {
      throw new CliError(
        `only Docker's daemon limits port ${published || port} of ${name} to ${hidden}`,
        { hint: "write that address in the service's ports" },
      );
    }
    if (hidden || !limits.filtersPorts) return hidden;
    if (written?.host_ip) return written.host_ip;
    if (service === undefined) return LOOPBACK;
    throw new CliError(
      `Docker runs without its firewall rules, but Flotilla would publish ${port} of ${name} past ufw`,
      { hint: "in the service's ports, write 127.0.0.1 to keep it private or 0.0.0.0 to open it" },
    );
  }

  const entries = Object.entries(bindingsOf(container)).map(([port, bindings]) => [
    port,
    bindings?.map(({ HostIp, HostPort }) => ({
      HostIp: HostIp || addressOf(port, HostPort),
      HostPort,
    })),
  ]);
  const HostConfig = { ...container.HostConfig, PortBindings: Object.fromEntries(entries) };
  return { ...container, HostConfig };
}

/** Names the ports to which {@link withStatedAddresses} has given an address, as `PORT on ADDRESS`. */
export function addedAddresses(original: DockerContainer, stated: DockerContainer): string[] {
  const before = bindingsOf(original);
  return Object.entries(bindingsOf(stated)).flatMap(([port, bindings]) =>
    (bindings ?? [])
      .filter(({ HostIp }, index) => HostIp !== before[port]?.[index]?.HostIp)
      .map(({ HostIp, HostPort }) => `${HostPort || port} on ${HostIp}`),
  );
}

/** Returns the ports that a container asks for, also with `-P`. */
export function bindingsOf({ Config, HostConfig }: DockerContainer): PortMap {
  const bindings = { ...HostConfig.PortBindings };
  const hasOwnPorts = !/^(?:host$|none$|container:)/.test(HostConfig.NetworkMode);
  if (!HostConfig.PublishAllPorts || !hasOwnPorts) return bindings;
  for (const port of Object.keys(Config.ExposedPorts ?? {})) {
    if (!bindings[port]?.length) bindings[port] = [{ HostIp: "", HostPort: "" }];
  }
  return bindings;
}

/** Returns the address to which the daemon limits a port that states none, or "". */
function hiddenAddress(
  { HostConfig, NetworkSettings }: DockerContainer,
  port: string,
  published: string,
  limits: BridgeLimits,
): string {
  // `ip` in daemon.json applies to the default bridge. `planNetworks` checks the options of the others.
  if (!NetworkSettings.Networks?.["bridge"]) return "";
  const stated = HostConfig.PortBindings?.[port]?.map(({ HostIp }) => HostIp) ?? [];
  const bound = NetworkSettings.Ports?.[port]?.find(
    ({ HostIp, HostPort }) => !stated.includes(HostIp) && [HostPort, ""].includes(published),
  );
  // A stopped container has bound nothing.
  const address = bound?.HostIp ?? limits.address ?? "";
  return WILDCARDS.includes(address) ? "" : address;
}
