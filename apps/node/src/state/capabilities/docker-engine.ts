import { MACHINE_FACT_PREFIX } from "@flotilla/client/internal";
import { type Advertiser, hasCapability } from "@flotilla/internal";
import type { ContainerSection, UnitModel } from "@flotilla/units";
import { fixedHostPorts } from "@flotilla/units/internal";

const NETWORK_FACT = `${MACHINE_FACT_PREFIX}network`;
/** The value of `flotilla.network` on such a machine. */
const PORTS_ONLY = "ports-only";

type Container = UnitModel & { readonly container: ContainerSection };

const CGROUP_SETTINGS = [
  "memoryMinBytes",
  "memoryHighBytes",
  "ioWeight",
  "ioDevices",
  "devicePolicy",
  "deviceAllow",
  "ipAddressAllow",
  "ipAddressDeny",
  "socketBindAllow",
  "socketBindDeny",
] as const;

/**
 * The capabilities that only a Docker Engine lacks, each with a test for the units that need it. They
 * are derived rather than advertised and pinned, so they also apply to stored units.
 */
const LACKING: Readonly<Record<string, (model: Container) => boolean>> = {
  "user-namespaces": ({ container }) => container.userNamespace === "auto",
  "container-notify": ({ service }) => service !== undefined && service.notifyAccess !== "none",
  // The engine writes a container's environment to disk.
  "secret-variables": ({ container, flotilla }) =>
    [...container.secrets, ...(flotilla.secrets ?? [])].some(
      ({ options }) => options["type"] === "env",
    ),
  "cgroup-settings": ({ service }) => CGROUP_SETTINGS.some((key) => service?.[key] !== undefined),
};

const isContainer = (model: UnitModel): model is Container => model.container !== undefined;

/** Returns the capabilities that a unit needs and a machine with a Docker Engine lacks. */
export function lackingInEngine(model: UnitModel): string[] {
  if (!isContainer(model)) return [];
  const others = Object.keys(LACKING).filter((name) => LACKING[name]?.(model));
  return needsClusterNetwork(model) ? ["network", ...others] : others;
}

/** The metadata that tells the scheduler what a machine's containers can do. */
export function engineFacts(machine: Advertiser): Record<string, string> {
  if (hasCapability(machine, "docker-engine")) return { [NETWORK_FACT]: PORTS_ONLY };
  return Object.fromEntries(
    Object.keys(LACKING).map((name) => [MACHINE_FACT_PREFIX + name, "yes"]),
  );
}

/** Adds a container's needs to its placement options, and lets an engine publish its ports. */
export function withEngineNeeds(fleet: UnitModel["fleet"], model: UnitModel): UnitModel["fleet"] {
  if (!isContainer(model)) return fleet;
  const lacking = lackingInEngine(model);
  const machineMetadata = new Map(fleet.machineMetadata);
  for (const name of lacking) {
    if (name !== "network") machineMetadata.set(MACHINE_FACT_PREFIX + name, ["yes"]);
  }
  const network = machineMetadata.get(NETWORK_FACT);
  if (network?.includes("yes") && model.container.requiresNetwork && !lacking.includes("network")) {
    machineMetadata.set(NETWORK_FACT, [...new Set([...network, PORTS_ONLY])]);
  }
  return { ...fleet, machineMetadata };
}

/** Whether the container needs more than published ports and probes from its own machine. */
function needsClusterNetwork({ container, flotilla }: Container): boolean {
  if (!container.requiresNetwork) return false;
  const { network, networks, links, hosts, publishedPorts } = container;
  const { port, protocol, ingress = [] } = flotilla;
  const isPublished = publishedPorts.some(
    (mapping) =>
      fixedHostPorts(mapping) !== undefined &&
      !mapping.ip?.startsWith("127.") &&
      mapping.protocol === protocol &&
      mapping.container.first <= (port ?? 0) &&
      (port ?? 0) <= mapping.container.last,
  );
  return (
    network !== "default" ||
    networks.some(({ aliases }) => aliases.length > 0) ||
    links.length > 0 ||
    hosts.some(({ ip }) => ip === "host-gateway") ||
    ingress.length > 0 ||
    // Podman cannot choose from a range of host ports.
    publishedPorts.some((mapping) => mapping.host && !fixedHostPorts(mapping)) ||
    // Discovery would list an address that only this machine can reach.
    (port !== undefined && !isPublished)
  );
}
