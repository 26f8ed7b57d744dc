// Chooses the address that a new cluster's machines advertise.
import { BlockList, isIPv4 } from "node:net";

/** An IPv4 network that a server has a route to. */
interface Route {
  readonly link: string;
  readonly address: string;
  readonly bits: number;
}

/** One of a server's IPv4 addresses. */
export interface LinkAddress {
  readonly link: string;
  readonly address: string;
}

/** A server's place in its networks. */
export interface ServerNetwork {
  /** Its own end of the SSH connection. Behind a provider's NAT, that is its private address. */
  readonly reachedAt: string;
  readonly sshPort: string;
  /** Its private IPv4 addresses, except those of its own containers and guests. */
  readonly privateAddresses: readonly string[];
  /** Its IPv4 addresses on the internet. */
  readonly publicAddresses: readonly string[];
  readonly macAddresses: readonly string[];
  /** Without the default route. */
  readonly routes: readonly Route[];
  /** Empty if the server has no `ip` yet. */
  readonly linkAddresses: readonly LinkAddress[];
  /** The interfaces with a default route. */
  readonly uplinks: readonly string[];
}

const LOCAL_LINKS = /^(docker|br-|virbr|lx[cd]br|incusbr|podman|cni|flotilla|flt-|\*)/;
const PRIVATE = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"];
/** Carrier-grade NAT, which Tailscale uses too, loopback and link-local addresses. */
const UNROUTED = ["100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16"];

/** Tells whether an address is an IPv4 address that the internet routes. */
export function isPublic(ip: string): boolean {
  return isIPv4(ip) && ![...PRIVATE, ...UNROUTED].some((network) => isInNetwork(ip, network));
}

/** Tells whether an IPv4 address is in `ADDRESS/BITS` or `ADDRESS/MASK`, or equals `ADDRESS`. */
export function isInNetwork(ip: string, network: string): boolean {
  const [address = "", size = "32"] = network.split("/");
  const bits = isIPv4(size) ? String(countBits(size.split(".").map(Number))) : size;
  if (!isIPv4(ip) || !isIPv4(address) || !/^\d+$/.test(bits)) return false;
  const list = new BlockList();
  list.addSubnet(address, Number(bits));
  return list.check(ip);
}

function countBits(mask: readonly number[]): number {
  const digits = mask.map((part) => part.toString(2)).join("");
  return digits.replaceAll("0", "").length;
}

const covers = (ip: string) => (route: Route) => isInNetwork(ip, `${route.address}/${route.bits}`);

/** Reads the output of scripts/inspect.sh. */
export function parseNetwork(words: (fact: string) => string[]): ServerNetwork {
  const [, , reachedAt = "", sshPort = "22"] = words("ssh");
  const all = words("routes").map((route): Route => {
    const [link = "", address = "", mask = ""] = route.split(",");
    const bits = countBits([Number.parseInt(mask, 16)]);
    return { link, address: Buffer.from(address, "hex").reverse().join("."), bits };
  });
  const local = all.filter(({ link }) => LOCAL_LINKS.test(link));
  const own = [...new Set(words("addresses"))].filter((ip) => !local.some(covers(ip)));
  const privateAddresses = own.filter((ip) => PRIVATE.some((network) => isInNetwork(ip, network)));
  const routes = all.filter((route) => route.bits >= 8 && !local.includes(route));
  const linkAddresses = words("links").map((word): LinkAddress => {
    const [link = "", address = ""] = word.split(",");
    return { link, address };
  });
  const uplinks = all.filter(({ address }) => address === "0.0.0.0").map(({ link }) => link);
  return {
    reachedAt,
    sshPort,
    privateAddresses,
    publicAddresses: own.filter(isPublic),
    macAddresses: words("macs"),
    routes,
    linkAddresses,
    uplinks,
  };
}

/** Returns the interfaces that have an address. On a server without `ip`, the routes show them. */
export function linksOf({ linkAddresses, routes }: ServerNetwork, ip: string): string[] {
  const found =
    linkAddresses.length > 0
      ? linkAddresses.filter(({ address }) => address === ip)
      : routes.filter(covers(ip));
  return found.map(({ link }) => link);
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
