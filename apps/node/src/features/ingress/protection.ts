import type { IngressOptions, IngressRule } from "@flotilla/units";

/** Machines whose release knows the options of routes advertise this capability. */
export const OPTIONS_CAPABILITY = "ingress-options";

/** Tells whether a route refuses some requests. */
export function isProtected({ basicAuth, forwardAuth, allow }: IngressOptions): boolean {
  return (basicAuth ?? forwardAuth ?? allow) !== undefined;
}

/** Returns the options that release b23d775c does not know. */
export function optionsOf(rule: IngressRule): IngressOptions {
  const { host: _, path: _p, port: _n, tls: _t, secrets: _s, ...flags } = rule;
  const { strip: _strip, shared: _shared, ...options } = flags;
  return options;
}

/** Tells whether release b23d775c can read a rule. If not, it ignores the whole unit. */
export function isReadableByOlder(rule: IngressRule): boolean {
  const isAcmeWildcard = rule.tls === "acme" && rule.host.startsWith("*");
  return !isAcmeWildcard && Object.keys(optionsOf(rule)).length === 0;
}

/** Tells whether `outer` would get the requests of `inner` if that did not exist. */
export function covers(outer: IngressRule, inner: IngressRule): boolean {
  const [above = "", below = ""] = [outer, inner].map(({ path }) =>
    path.toLowerCase().replace(/\/?$/, "/"),
  );
  if (outer.host === inner.host) return below !== above && below.startsWith(above);
  const overlaps = below.startsWith(above) || above.startsWith(below);
  return overlaps && hostCovers(outer.host, inner.host);
}

/** Tells whether `outer` is the host name `inner`, or a wildcard that matches it. */
export function hostCovers(outer: string, inner: string): boolean {
  return outer === inner || outer === inner.replace(/^[^.]+/, "*");
}
