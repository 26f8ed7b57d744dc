import { checkDevices } from "../mounts/host-paths.js";
import { hasUplink } from "./addresses.js";
import type { ServiceContext } from "./context.js";

const isOwnResolver = (server: string): boolean =>
  /^127(?:\.\d+){3}$/.test(server) && server !== "127.0.0.11";

/** Warns of the differences from Docker's container that the keys of a service make it meet. */
export function warnOfDifferences(context: ServiceContext): void {
  const { project, name, service, unit, pod } = context;
  const { privileged, cap_add: added = [], networks = {}, dns = [], volumes = [] } = service;
  if (pod !== undefined && pod.owner !== name) {
    const message = `unlike in Docker, it also shares IPC and /dev/shm with ${pod.owner}, and is updated together with it`;
    unit.warn(["network_mode"], message, "harmless");
  }
  // Other programs rarely care which interface a network is on.
  const managesNetwork = privileged || added.some((one) => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(one));
  const routed = Object.keys(networks).filter((key) => !hasUplink(project.networks[key]));
  if (managesNetwork && routed.length > 1) {
    unit.warn(
      ["networks"],
      "unlike in Docker, these networks share one interface, eth0",
      "harmless",
    );
  }
  const [resolver, ...others] = dns.filter(isOwnResolver);
  if (others.length > 0) {
    unit.warn(
      ["dns"],
      `unlike in Docker, ${resolver} is the only loopback address that is used`,
      "harmless",
    );
  }
  for (const [index, { source = "", target }] of volumes.entries()) {
    unit.report(["volumes", index, "source"], checkDevices(source, target));
  }
}
