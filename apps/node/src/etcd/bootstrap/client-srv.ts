import { BootstrapError } from "../../store/bootstrap/errors.js";
import { type FlagSpec, isTrue, yes } from "../flags/spec.js";
import { type Names, systemNames, urlsOf } from "./dns-srv.js";

/** What `gateway` and `grpc-proxy` take to find a cluster's client URLs by DNS. */
export const CLIENT_SRV_FLAGS = {
  "discovery-srv": yes("string", "", "Domain whose SRV records list the members."),
  "discovery-srv-name": yes("string", "", "Suffix of the service name in the SRV records."),
  "insecure-discovery": yes("bool", "false", "Also accept SRV records of members without TLS."),
} as const satisfies Record<string, FlagSpec>;

/** Where a cluster's client URLs are found. */
export interface ClientSrv {
  readonly domain: string;
  /** Behind the service's name, for more than one cluster in a domain. */
  readonly suffix: string;
  /** Whether members without TLS are taken as well. */
  readonly insecure: boolean;
}

/** What the flags say; undefined where the members are named by `--endpoints`. */
export function clientSrvOf(
  flags: Partial<Record<keyof typeof CLIENT_SRV_FLAGS, string>>,
): ClientSrv | undefined {
  const domain = flags["discovery-srv"] ?? "";
  if (domain === "") return undefined;
  const suffix = flags["discovery-srv-name"] ?? "";
  return { domain, suffix, insecure: isTrue(flags["insecure-discovery"]) };
}

/**
 * A cluster's client URLs by the SRV records `_etcd-client-ssl._tcp.DOMAIN` (https) and, where `insecure`
 * allows it, `_etcd-client._tcp.DOMAIN` (http).
 *
 * @throws BootstrapError saying what there is in their place
 */
export async function clientUrls(
  srv: ClientSrv,
  names: Names = systemNames(),
): Promise<readonly string[]> {
  const [secure, plain] = await Promise.allSettled([
    urlsOf("https", "etcd-client-ssl", srv, names),
    urlsOf("http", "etcd-client", srv, names),
  ]);
  const found = secure.status === "fulfilled" ? secure.value : [];
  const others = plain.status === "fulfilled" ? plain.value : [];
  const urls = srv.insecure ? [...found, ...others] : found;
  if (urls.length > 0) return urls;
  if (others.length > 0) {
    const why = "all for members without TLS (use --insecure-discovery to accept them)";
    throw new BootstrapError(`the SRV records in ${srv.domain} are ${why}: ${others.join()}`);
  }
  const whys = [secure, plain].flatMap((one) =>
    one.status === "rejected" ? [String(one.reason)] : [],
  );
  throw new BootstrapError(`no SRV records of client URLs in ${srv.domain}: ${whys.join("; ")}`);
}
