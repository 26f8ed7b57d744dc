import { isIPv4 } from "node:net";
import { UnitsError } from "@flotilla/units";
import { formatPool, isMacAddress, parsePool } from "@flotilla/units/internal";
import type { IpamPool, Network, Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import { type ServiceContext, sortedEntries, useAddition } from "./context.js";
import type { Report } from "./report.js";

const NOT_ALLOWED = "ignored: only an admin can give a network a subnet";

/** Since Docker 29, such a subnet asks only for a size. */
const ANY_SUBNET = /^0\.0\.0\.0\/([1-9]|[12]\d|3[0-2])$/;

/** Returns the first pool that names an IPv4 subnet. */
function usedPool({ ipam }: Network): IpamPool | undefined {
  return ipam.config?.find(
    ({ subnet }) => subnet && !subnet.includes(":") && !ANY_SUBNET.test(subnet),
  );
}

/** Tells whether a network's containers are directly on a network of the machines. */
export function hasUplink(network: Network | undefined): boolean {
  return network?.driver === "macvlan" || network?.driver === "ipvlan";
}

/** Returns a network's subnet and driver as options of Network=, or "" if it has neither. */
function poolOf(network: Network): string {
  const { driver, driver_opts: options = {} } = network;
  const pool = usedPool(network);
  return formatPool({
    subnet: pool?.subnet,
    gateway: pool?.gateway || undefined,
    ipRange: pool?.ip_range || undefined,
    reserved: sortedEntries(pool?.aux_addresses).map(([, address]) => address),
    ...(hasUplink(network) && {
      driver,
      parent: options["parent"],
      mode: options[`${driver}_mode`] || undefined,
    }),
  });
}

/** Reports the faults of the networks' subnets, and the parts of `ipam` that have no effect. */
export function checkPools({ networks }: Project, report: Report): void {
  for (const [key, network] of Object.entries(networks)) {
    const { ipam } = network;
    const path = ["networks", key];
    if ((ipam.driver ?? "default") !== "default") {
      report.warn(
        [...path, "ipam", "driver"],
        "ignored: Flotilla assigns the addresses",
        "harmless",
      );
    }
    const used = usedPool(network);
    for (const [index, pool] of (ipam.config ?? []).entries()) {
      if (pool === used) continue;
      const reason = ANY_SUBNET.test(pool.subnet ?? "")
        ? "Flotilla assigns the addresses"
        : "a network has one subnet, of IPv4";
      report.warn([...path, "ipam", "config", index], `ignored: ${reason}`, "harmless");
    }
    const fault = faultOf(network);
    if (fault !== undefined) report.refuse(path, fault.message, fault.hint);
  }
}

function faultOf(network: Network): UnitsError | undefined {
  try {
    if (poolOf(network) !== "") parsePool(poolOf(network));
    return undefined;
  } catch (error) {
    if (UnitsError.is(error)) return error;
    throw error;
  }
}

/** Tells whether only one container at a time can have a service's addresses. */
export function hasFixedAddress({ networks = {} }: Service): boolean {
  return Object.values(networks).some((settings) => settings?.ipv4_address);
}

/** Returns the options of Network= for a service's addresses on one of its networks. */
export function addressOptions(context: ServiceContext, key: string): string[] {
  const { project, service, options, report, unit } = context;
  const network = project.networks[key];
  const { ipv4_address: ip, mac_address: ownMac } = service.networks?.[key] ?? {};
  const serviceMac = key === mainNetwork(service) ? service.mac_address : undefined;
  // Docker also takes the form with dashes, which Windows prints.
  const mac = (ownMac || serviceMac)?.replaceAll("-", ":");
  // `checkPools` has reported it at the network's own key.
  if (network !== undefined && faultOf(network) !== undefined) return [];
  const pool = network === undefined ? "" : poolOf(network);
  const path = ["networks", key, "ipv4_address"];
  if (ip && !isIPv4(ip)) {
    unit.refuse(path, `${JSON.stringify(ip)} is not an IPv4 address`, "write it as in 172.20.0.2");
    return [];
  }
  if (mac && !isMacAddress(mac)) {
    const from = ownMac ? ["networks", key, "mac_address"] : ["mac_address"];
    const hint = "write it as in 02:42:ac:11:00:02, with an even first byte";
    unit.refuse(from, `${JSON.stringify(mac)} is not a unicast MAC address`, hint);
    return [];
  }
  if (ip && pool === "" && !network?.external) {
    unit.refuse(path, `the network ${key} has no subnet`, "add one to its ipam.config");
  }
  if (ip && mayHaveReplicas(context)) {
    unit.refuse(path, "several replicas cannot share an address", "remove it, or run one replica");
  }
  const isNeeded = (): boolean =>
    hasUplink(network) || Object.values(project.services).some(hasFixedAddress);
  const isOmitted = pool !== "" && options.subnets === "not-allowed" && !isNeeded();
  if (isOmitted) report.warn(["networks", key, "ipam"], NOT_ALLOWED, "harmless");
  // No unit of a dialect without subnets is on a macvlan or ipvlan network.
  const hasPool =
    pool !== "" && !isOmitted && (hasUplink(network) || useAddition(context, "subnets"));
  return [...(ip ? [`ip=${ip}`] : []), ...(mac ? [`mac=${mac}`] : []), ...(hasPool ? [pool] : [])];
}

function mayHaveReplicas({ mode, replicas, extension }: ServiceContext): boolean {
  return mode === "global" || replicas > 1 || extension.autoscale !== undefined;
}

/** As in Compose, the service's `mac_address` belongs to the network with the highest priority. */
function mainNetwork({ networks }: Service): string | undefined {
  const byPriority = sortedEntries(networks).sort(
    ([, a], [, b]) => (b?.priority ?? 0) - (a?.priority ?? 0),
  );
  return byPriority[0]?.[0];
}
