import type { IngressInfo, IngressRoute, NetworkInfo, NetworkPorts } from "@flotilla/client";

/** Containers serve HTTPS on these ports by convention. */
const HTTPS_PORTS = [443, 8443, 9443];

/** Containers speak other protocols than HTTP on these ports. */
const OTHER_PORTS: ReadonlySet<number> = new Set(
  Object.values({
    databases: [1433, 1521, 3306, 5432, 6432, 7687, 9042, 26257, 27017],
    caches: [6379, 11211, 26379],
    queues: [1883, 4222, 5671, 5672, 8883, 9092],
    mail: [25, 110, 143, 465, 587, 993, 995, 1025, 4190],
    files: [21, 139, 445, 873, 2049, 22000],
    logins: [22, 23, 389, 636, 2222, 3389, 5900],
    network: [53, 514, 853, 1080, 1194, 3478],
    media: [554, 1935, 6881, 8554, 25565, 51413],
  }).flat(),
);

/** The scheme of a link to a published port. */
export type Scheme = "http" | "https";

/** The sources of links. */
export interface Addresses {
  readonly ingress: IngressInfo;
  readonly network: NetworkInfo;
  /** Returns the name or address at which the browser reaches a machine. */
  readonly hostOf: (machine: string, scheme: Scheme) => string;
}

/** The fields of a unit that lead to its addresses. */
interface Served {
  readonly name: string;
  readonly template: string | undefined;
  readonly pod?: string;
  readonly sites?: readonly string[];
}

/** An address. One that a browser cannot open, such as a wildcard or a UDP port, has no `href`. */
export interface Link {
  readonly text: string;
  readonly href?: string;
}

/** Returns the address at which the cluster's proxies serve a route. */
export function linkOf(route: IngressRoute, { proxies }: Pick<IngressInfo, "proxies">): Link {
  const [scheme, usual] = route.certificate
    ? (["https", "443"] as const)
    : (["http", "80"] as const);
  const port = proxies[0]?.[scheme].split(":").at(-1) ?? usual;
  const path = route.path === "/" ? "" : route.path;
  const text = `${scheme}://${route.host}${port === usual ? "" : `:${port}`}${path}`;
  const isPlain = /^[a-z0-9.-]+$/i.test(route.host) && /^(\/|$)/.test(path) && /^\d+$/.test(port);
  return isPlain ? { text, href: text } : { text };
}

/** Returns the ingress routes that these units, or their templates, declare. */
export function routesOf(ingress: IngressInfo, units: readonly Served[]): IngressRoute[] {
  const names = new Set(units.flatMap(({ name, template }) => [name, template]));
  return ingress.routes.filter(({ owners }) => owners.some((name) => names.has(name)));
}

/** Returns all addresses of these units, each once: host names, ports, and last those that are no links. */
export function linksOf(units: readonly Served[], addresses: Addresses): Link[] {
  const { ingress, network, hostOf } = addresses;
  const routes = routesOf(ingress, units).map((route) => linkOf(route, ingress));
  const ports = attachmentsOf(network, units).flatMap(({ machine, ports }) =>
    ports.map((published) => portLink(published, hostOf(machine, schemeOf(published)))),
  );
  const all = [...routes, ...siteLinks(units), ...ports];
  const distinct = [...new Map(all.map((link) => [link.text, link])).values()];
  return distinct.toSorted((a, b) => Number(a.href === undefined) - Number(b.href === undefined));
}

/** Returns the sites that these units declare for Traefik or a similar proxy. */
export function siteLinks(units: readonly Served[]): Link[] {
  const urls = new Set(units.flatMap(({ sites = [] }) => sites));
  return [...urls].map((url) => ({ text: url, href: url }));
}

/** Returns the places of these units on the network. Containers that share one have their pod's. */
export function attachmentsOf(
  network: NetworkInfo,
  units: readonly Served[],
): NetworkInfo["attachments"] {
  const names = new Set(units.map(({ name, pod }) => pod ?? name));
  return network.attachments.filter(({ unit }) => names.has(unit));
}

/** Returns the address of a published port. `machineHost` stands for "all addresses". */
export function portLink(ports: NetworkPorts, machineHost: string): Link {
  const { ip, host: first, count, protocol } = ports;
  const isEverywhere = ip === undefined || ip === "0.0.0.0" || ip === "::";
  const address = isEverywhere ? machineHost : ip;
  const host = address.includes(":") && !address.startsWith("[") ? `[${address}]` : address;
  const range = count > 1 ? `${first}-${first + count - 1}` : `${first}`;
  const text = `${host}:${range}${protocol === "tcp" ? "" : `/${protocol}`}`;

  // A port on the machine's loopback address would lead to the browser's own computer.
  const isLocal = !isEverywhere && isLoopback(host);
  const mayBeWeb = protocol === "tcp" && count === 1 && !OTHER_PORTS.has(ports.container);
  if (!mayBeWeb || isLocal) return { text };
  return { text, href: `${schemeOf(ports)}://${text}` };
}

/** Guesses whether a published port speaks TLS. */
export function schemeOf({ container }: NetworkPorts): Scheme {
  return HTTPS_PORTS.includes(container) ? "https" : "http";
}

/** Tells whether the host of a URL is a loopback address. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(host);
}
