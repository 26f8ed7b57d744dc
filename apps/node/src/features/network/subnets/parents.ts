import { readIfPresent } from "../../../pki/files.js";

/** The start of the capabilities that name a machine's interfaces, as in `parent.eth0`. */
export const PARENT_CAPABILITY = "parent.";

const PARENTS_MAX = 32;

/** Interfaces of containers and tunnels. They come and go, and are nobody's parent. */
const OF_CONTAINERS = /^(?:lo$|flotilla|flt-underlay$|veth|docker\d|br-[\da-f]{12}$)/;

/** Returns `eth0` for `eth0` and for its VLAN `eth0.50`, which is created on demand. */
export function trunkOf(parent: string): string {
  return parent.replace(/\.\d+$/, "");
}

/** Returns a capability for each interface that a macvlan or ipvlan network can name. */
export function parentCapabilities(
  table: string = readIfPresent("/proc/net/dev") ?? "",
): `parent.${string}`[] {
  const names = [...table.matchAll(/^ *([\w.-]+):/gm)].map(([, name = ""]) => trunkOf(name));
  return [...new Set(names)]
    .filter((name) => !OF_CONTAINERS.test(name))
    .slice(0, PARENTS_MAX)
    .map((name) => `${PARENT_CAPABILITY}${name}` as const);
}
