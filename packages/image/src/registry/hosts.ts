import { BlockList, isIP } from "node:net";

function hostnameOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}

/** True if the URL names this machine: `localhost`, 127.0.0.0/8 or ::1. */
export function isLoopback(url: URL): boolean {
  const host = hostnameOf(url);
  return host === "localhost" || host === "::1" || (isIP(host) === 4 && host.startsWith("127."));
}

function inSubnet(host: string, cidr: string): boolean {
  const [network = "", bits = ""] = cidr.split("/");
  const version = isIP(network);
  if (version === 0 || version !== isIP(host) || !/^\d+$/.test(bits)) return false;
  if (Number(bits) > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? "ipv4" : "ipv6";
  const subnet = new BlockList();
  subnet.addSubnet(network, Number(bits), family);
  return subnet.check(host, family);
}

function matches(url: URL, pattern: string, includeSubdomains: boolean): boolean {
  const host = hostnameOf(url);
  if (pattern.includes("/")) return inSubnet(host, pattern);
  if (isIP(pattern) === 6) return host === pattern;
  const [, name = "", port] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(pattern) ?? [];
  const actualPort = url.port || (url.protocol === "https:" ? "443" : "80");
  if (port !== undefined && port !== actualPort) return false;
  if (!includeSubdomains) return host === name;
  const domain = name.replace(/^\*?\./, "");
  return host === domain || host.endsWith(`.${domain}`);
}

/** True if the list (`HOST`, `HOST:PORT` or CIDR entries) names the URL's host. */
export function isListed(url: URL, list: readonly string[] = []): boolean {
  return list.some((entry) => matches(url, entry.toLowerCase(), false));
}

/** True if the URL is reached directly, given a `NO_PROXY` value. Loopback is never proxied. */
export function bypassesProxy(url: URL, noProxy = ""): boolean {
  const entries = noProxy.toLowerCase().match(/[^\s,]+/g) ?? [];
  return isLoopback(url) || entries.some((entry) => entry === "*" || matches(url, entry, true));
}
