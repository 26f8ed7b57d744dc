import { BootstrapError } from "../../store/bootstrap/errors.js";
import { type FlagSpec, isTrue, yes } from "../flags/spec.js";
import { type Names, systemNames, urlsOf } from "./dns-srv.js";

/** The flags with which `gateway` and `grpc-proxy` find a cluster's client URLs in DNS. */
export const CLIENT_SRV_FLAGS = {
  "discovery-srv": yes("string", "", "Domain whose SRV records list the members."),
  "discovery-srv-name": yes("string", "", "Suffix of the service name in the SRV records."),
  "insecure-discovery": yes("bool", "false", "Also accept SRV records of members without TLS."),
} as const satisfies Record<string, FlagSpec>;

/** Settings for looking up a cluster's client URLs by SRV records. */
export interface ClientSrv {
  readonly domain: string;
  /** Appended to the service name, to distinguish clusters in one domain. */
  readonly suffix: string;
  /** Whether members without TLS are accepted too. */
  readonly insecure: boolean;
}

/** Reads the SRV flags. Returns undefined if `--endpoints` names the members instead. */
export function clientSrvOf(
  flags: Partial<Record<keyof typeof CLIENT_SRV_FLAGS, string>>,
): ClientSrv | undefined {
  const domain = flags["discovery-srv"] ?? "";
  if (domain === "") return undefined;
  const suffix = flags["discovery-srv-name"] ?? "";
  return { domain, suffix, insecure: isTrue(flags["insecure-discovery"]) };
}

/**
 * Looks up a cluster's client URLs in the SRV records `_etcd-client-ssl._tcp.DOMAIN` (https) and,
 * if `insecure` is set, `_etcd-client._tcp.DOMAIN` (http).
 *
 * @throws BootstrapError if there are no usable records, describing what was found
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
  const reasons = [secure, plain].flatMap((one) =>
    one.status === "rejected" ? [String(one.reason)] : [],
  );
  throw new BootstrapError(`no SRV records of client URLs in ${srv.domain}: ${reasons.join("; ")}`);
}
