import { lookup, Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import { BootstrapError } from "../../store/bootstrap/errors.js";

/** Where names are asked; rejects as node:dns does. */
export interface Names {
  srv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  addresses(host: string): Promise<readonly string[]>;
}

/** The system's: SRV from its DNS servers, addresses with /etc/hosts. */
export function systemNames(): Names {
  const resolver = new Resolver();
  return {
    srv: (name) => resolver.resolveSrv(name),
    addresses: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  };
}

export interface SrvOptions {
  readonly domain: string;
  /** Behind the service's name, for more than one cluster in a domain. */
  readonly suffix?: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

const SERVICES = [
  ["https", "etcd-server-ssl"],
  ["http", "etcd-server"],
] as const;

/** A cluster as DNS has it, `name=peer-url,…`, and this member's URLs among those. */
export interface SrvCluster {
  readonly cluster: string;
  readonly ownUrls: readonly string[];
}

/**
 * The first members by DNS: the SRV records `_etcd-server-ssl._tcp.DOMAIN` (https) and
 * `_etcd-server._tcp.DOMAIN` (http). This member is the one at the address that it advertises; the
 * others' names are their URLs until they have told their own.
 */
export async function srvCluster(options: SrvOptions, names: Names): Promise<SrvCluster> {
  const { domain, name } = options;
  const found = await Promise.allSettled(
    SERVICES.map(([scheme, service]) => urlsOf(scheme, service, options, names)),
  );
  const urls = found.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
  if (urls.length === 0) {
    const why = found.flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : []));
    throw new BootstrapError(`no SRV records of a cluster in ${domain}: ${why.join("; ")}`);
  }
  const own = (await Promise.all(options.peerUrls.map((url) => placesOf(url, names)))).flat();
  const isOwn = await Promise.all(
    urls.map(async (url) => (await placesOf(url, names)).some((place) => own.includes(place))),
  );
  const ownUrls = urls.filter((_, index) => isOwn[index]);
  if (ownUrls.length === 0) {
    throw new BootstrapError(
      `no SRV record in ${domain} matches this member's peer URLs ${options.peerUrls.join()}: ` +
        urls.join(),
    );
  }
  const cluster = urls.map((url, index) => `${isOwn[index] ? name : url}=${url}`).join();
  return { cluster, ownUrls };
}

/** URLs by a service's SRV records; `suffix` tells clusters of one domain apart. */
export async function urlsOf(
  scheme: string,
  service: string,
  { domain, suffix }: Pick<SrvOptions, "domain" | "suffix">,
  names: Names,
): Promise<readonly string[]> {
  const label = suffix === undefined || suffix === "" ? service : `${service}-${suffix}`;
  const records = await names.srv(`_${label}._tcp.${domain}`);
  return records.map((one) => `${scheme}://${one.name.replace(/\.$/, "")}:${one.port}`);
}

/** `scheme host port` of a URL, by name and by each address: one in common is the same place. */
async function placesOf(url: string, names: Names): Promise<readonly string[]> {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "").toLowerCase();
  // A name that has no address yet still is itself.
  const found = isIP(host) === 0 ? await names.addresses(host).catch(() => []) : [];
  // URLs leave out a scheme's own port.
  const number = port === "" ? (protocol === "https:" ? "443" : "80") : port;
  return [host, ...found].map((place) => `${protocol} ${place} ${number}`);
}
