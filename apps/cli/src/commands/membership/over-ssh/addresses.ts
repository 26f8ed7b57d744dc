// Chooses the address that a new cluster's machines advertise.
import { BlockList, isIPv4 } from "node:net";

/** An IPv4 network that a server has a route to. */
interface Route {
  readonly link: string;
  readonly address: string;
  readonly bits: number;
}

/** A server's place in its networks. */
export interface ServerNetwork {
  /** Its own end of the SSH connection. Behind a provider's NAT, that is its private address. */
  readonly reachedAt: string;
  readonly sshPort: string;
  /** Its private IPv4 addresses, except those of its own containers and guests. */
  readonly privateAddresses: readonly string[];
  /** Without the default route. */
  readonly routes: readonly Route[];
}

const LOCAL_LINKS = /^(docker|br-|virbr|lx[cd]br|incusbr|podman|cni|flotilla|\*)/;
const PRIVATE = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"];

/** Tells whether an IPv4 address is in `ADDRESS/BITS`, or equals `ADDRESS`. */
export function isInNetwork(ip: string, network: string): boolean {
  const [address = "", bits = "32"] = network.split("/");
  if (!isIPv4(ip) || !isIPv4(address) || !/^\d+$/.test(bits)) return false;
  const list = new BlockList();
  list.addSubnet(address, Number(bits));
  return list.check(ip);
}

const covers = (ip: string) => (route: Route) => isInNetwork(ip, `${route.address}/${route.bits}`);

/** Reads the output of {@link NETWORK_SCRIPT}. */
export function parseNetwork(words: (fact: string) => string[]): ServerNetwork {
  const [, , reachedAt = "", sshPort = "22"] = words("ssh");
  const all = words("routes").map((route): Route => {
    const [link = "", address = "", mask = ""] = route.split(",");
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
    return { link, address: Buffer.from(address, "hex").reverse().join("."), bits };
  });
  const local = all.filter(({ link }) => LOCAL_LINKS.test(link));
  const privateAddresses = [...new Set(words("addresses"))].filter(
    (ip) => PRIVATE.some((network) => isInNetwork(ip, network)) && !local.some(covers(ip)),
  );
  const routes = all.filter((route) => route.bits >= 8 && !local.includes(route));
  return { reachedAt, sshPort, privateAddresses, routes };
}

/** Returns the address at which SSH has reached a server, if other machines can use it too. */
export function reachedAddress({ reachedAt }: ServerNetwork): string | undefined {
  return isIPv4(reachedAt) && !/^(127|169\.254)\./.test(reachedAt) ? reachedAt : undefined;
}

/**
 * Returns the private networks that all servers seem to share, each as one address for each server.
 * The one that SSH has used comes first. Equal addresses, as of VMs' NAT adapters, show separate networks.
 */
export function sharedNetworks([first, ...others]: readonly ServerNetwork[]): string[][] {
  if (first === undefined || others.length === 0) return [];
  const isReached = (ip: string): number => Number(ip === first.reachedAt);
  return first.privateAddresses
    .toSorted((a, b) => isReached(b) - isReached(a))
    .map((ip) => [ip, ...others.flatMap((other) => addressNear(other, ip) ?? [])])
    .filter((addresses) => new Set(addresses).size === others.length + 1);
}

/** Returns a server's private address in the network through which it reaches `ip`. */
export function addressNear(server: ServerNetwork, ip: string): string | undefined {
  const routes = server.routes.filter(covers(ip));
  return server.privateAddresses.find((own) => routes.some(covers(own)));
}
