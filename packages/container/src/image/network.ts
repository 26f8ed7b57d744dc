import type { Step } from "../oci/steps.js";
import type { ContainerSpec } from "../runtime.js";
import type { Capabilities } from "./capabilities.js";

/** As in Docker, any user can bind any port of the container's own network. */
const LOW_PORTS = { "net.ipv4.ip_unprivileged_port_start": "0" };

/** As in Docker, `ping` works without CAP_NET_RAW. */
const PING = { "net.ipv4.ping_group_range": "0 2147483647" };

const isNetworkSysctl = ([name]: readonly [string, string]): boolean => name.startsWith("net.");

/**
 * Enters the container's prepared network namespace and sets its `net.*` parameters. The container
 * runtime cannot set them, because it has no privileges there once it is in a user namespace.
 */
export function joinSteps({ network, sysctls }: ContainerSpec): Step[] {
  if (typeof network !== "object") return [];
  const settings = Object.entries({ ...LOW_PORTS, ...PING, ...sysctls }).filter(isNetworkSysctl);
  return [["network", network.namespacePath], ...settings.map((pair) => ["sysctl", ...pair])];
}

/** Returns the kernel parameters that {@link joinSteps} leaves to the container runtime. */
export function runtimeSysctls({ network, sysctls = {} }: ContainerSpec): Record<string, string> {
  if (network === "none") return { ...LOW_PORTS, ...sysctls };
  return Object.fromEntries(Object.entries(sysctls).filter((pair) => !isNetworkSysctl(pair)));
}

/** The path of the container's prepared network namespace, or "" if it has none. */
export function preparedNetwork({ network }: ContainerSpec): string {
  return typeof network === "object" ? network.namespacePath : "";
}

/** Capabilities in a user namespace do not apply to a network namespace that the host owns. */
export function warnOfIdleCapabilities(
  { network }: ContainerSpec,
  { added }: Capabilities,
  sandbox: { warn(message: string): void },
): void {
  if (network === "none") return;
  for (const name of added.filter((each) => each === "CAP_NET_ADMIN" || each === "CAP_NET_RAW")) {
    sandbox.warn(`${name} has no effect on this network without the host's user namespace`);
  }
}
