import type { IngressInfo, IngressRoute } from "@flotilla/client";

/** The address of an ingress route. One with a wildcard cannot be opened, and has no `href`. */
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
export function routesOf(
  ingress: IngressInfo | undefined,
  units: readonly { readonly name: string; readonly template: string | undefined }[],
): IngressRoute[] {
  const names = new Set(units.flatMap(({ name, template }) => [name, template]));
  return (ingress?.routes ?? []).filter(({ owners }) => owners.some((name) => names.has(name)));
}
